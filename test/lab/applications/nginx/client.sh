# One round of a visitor from the internet: fetches a page through the proxy's published port.
page=$(curl --silent --show-error --fail --noproxy '*' --max-time 3 "http://www.example.com/$1")
[ "$page" = "the backend served /$1" ]
