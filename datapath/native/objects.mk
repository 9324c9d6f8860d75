# Compiles the sources that changed, for build.sh and fuzz/run.sh. The script names the objects, and passes
# OBJECTS (their folder), FLAGS, and SCRIPT (its own path).
$(OBJECTS)/%.o: datapath/native/%.cc datapath/native/objects.mk $(SCRIPT)
	@mkdir -p $(@D)
	g++ -std=c++17 -Wall -Wextra -Werror $(FLAGS) -MMD -MP -c $< -o $@

-include $(wildcard $(OBJECTS)/*.d $(OBJECTS)/*/*.d)
