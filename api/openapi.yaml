# Made from routes.ts by generate-openapi.ts.
openapi: 3.1.0
info:
  title: weave router
  version: "1"
  summary: The API of a host's router, on its unix socket /run/weave/weave.sock.
  description: "This API is experimental: a later version may change it. JSON over HTTP. Errors are RFC 9457 problem
    details with a stable `code`. Any user who can open the socket (root and members of the weave group) can enter any
    network namespace on the host."
servers: [{url: http://weave/}]
paths:
  /v1/version:
    get:
      summary: Get the versions of the router and of its control protocol
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/VersionView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/status:
    get:
      summary: Get the status of the router, its connections, address management and datapath
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/StatusView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/ready:
    get:
      summary: Check whether this host is ready to forward container traffic
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/ReadyView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/settled:
    get:
      summary: Wait until this router has applied everything that it had received at the time of the call
      parameters:
        - name: timeoutMs
          in: query
          required: false
          description: The maximum time to wait.
          schema: {type: integer, minimum: 0, maximum: 50000, default: 10000}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  settled: {type: boolean, description: True if nothing is pending and nothing has failed.}
                  pending:
                    type: array
                    items: {type: string}
                    description: The parts of the router that were still working when the request timed out.
                  failed:
                    type: array
                    items:
                      type: object
                      properties: {name: {type: string}, reason: {type: string}}
                      required: [name, reason]
                    description: The parts whose last attempt failed. The router keeps retrying them.
                required: [settled, pending, failed]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/records:
    get:
      summary: List record versions, either for the named records or for all records signed by this host or the recovery key
      parameters:
        - name: values
          in: query
          required: false
          description: Names of shared values.
          schema: {type: array, items: {type: string, minLength: 1, maxLength: 4096}, maxItems: 1000}
        - name: members
          in: query
          required: false
          description: The hosts whose membership records to list.
          schema: {type: array, items: {type: string, minLength: 1, maxLength: 4096}, maxItems: 1000}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    set: {enum: [values, members, ring], type: string}
                    key:
                      type: string
                      maxLength: 1106
                      pattern: ^[ -~]+$
                      description: Identifies the record in its set. Treat it as opaque.
                    epoch:
                      type: integer
                      minimum: 0
                      maximum: 4294967295
                      description: Records with the same key are ordered by epoch, and then by version.
                    version: {type: integer, minimum: 0, maximum: 281474976710655}
                  required: [set, key, epoch, version]
        default:
          description: Failure, API_NOT_FOUND, PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/applied:
    post:
      summary: Ask hosts whether they have applied specific record versions
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                records:
                  type: array
                  items:
                    type: object
                    properties:
                      set: {enum: [values, members, ring], type: string}
                      key:
                        type: string
                        maxLength: 1106
                        pattern: ^[ -~]+$
                        description: Identifies the record in its set. Treat it as opaque.
                      epoch:
                        type: integer
                        minimum: 0
                        maximum: 4294967295
                        description: Records with the same key are ordered by epoch, and then by version.
                      version: {type: integer, minimum: 0, maximum: 281474976710655}
                    required: [set, key, epoch, version]
                  maxItems: 524288
                  description: Defaults to the response from `GET /v1/records` without names.
                hosts:
                  type: array
                  items: {type: string, minLength: 1, maxLength: 4096}
                  maxItems: 1000
                  description: "Default: all members, including this host."
                except:
                  type: array
                  items: {type: string, minLength: 1, maxLength: 4096}
                  maxItems: 1000
                  description: Hosts to skip, such as one that is being confined.
                  default: []
                timeoutMs:
                  type: integer
                  minimum: 0
                  maximum: 50000
                  description: How long to keep polling pending hosts. If 0, each host is asked once.
                  default: 0
              required: []
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  applied: {type: boolean, description: True if every listed host has applied the records.}
                  hosts:
                    type: array
                    items:
                      type: object
                      properties:
                        id: {type: string}
                        name: {type: string}
                        state:
                          enum: [applied, pending, failed, unreachable]
                          type: string
                          description: "`applied`: the host reports that it has these or newer versions on disk and in the kernel. `pending`: it
                            is missing a record, is still working, or is part of the mesh but has not responded.
                            `failed`: it has the records, but part of its router has failed."
                        reasons:
                          type: array
                          items: {type: string}
                          description: Why the host is pending or has failed. Other hosts report this only to admins.
                      required: [id, name, state, reasons]
                required: [applied, hosts]
        default:
          description: Failure, PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/enforcement:
    get:
      summary: Report which hosts enforce the mesh's policies, removals, confinements and revocations
      parameters:
        - name: kinds
          in: query
          required: false
          description: "Default: all kinds that are in use."
          schema:
            type: array
            items: {enum: [policies, members, invitations, routes, names, ports, allowlists], type: string}
            maxItems: 1000
        - name: except
          in: query
          required: false
          description: Hosts to exclude, such as one that is being confined. They still count for `policies`.
          schema:
            type: array
            items: {type: string, minLength: 1, maxLength: 4096}
            maxItems: 1000
            default: []
        - name: timeoutMs
          in: query
          required: false
          description: Query every reachable host now, and keep polling pending hosts for this long. If absent, the report uses
            the most recent responses and no hosts are queried.
          schema: {type: integer, minimum: 0, maximum: 50000}
        - name: isComplete
          in: query
          required: false
          description: The caller has finished its change, so hosts may close the connections that it denies without waiting for
            additional changes.
          schema: {type: boolean, default: false}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  kinds:
                    type: array
                    items: {enum: [policies, members, invitations, routes, names, ports, allowlists], type: string}
                    description: The kinds of restriction that the report covers.
                  enforced: {type: boolean, description: True if every listed host that is not offline enforces them.}
                  hosts:
                    type: array
                    items:
                      type: object
                      properties:
                        id: {type: string}
                        name: {type: string}
                        state:
                          enum: [enforced, pending, failed, offline]
                          type: string
                          description: "`enforced`: the host has confirmed that the restrictions are on its disk and in its kernel. `pending`: it
                            is reachable, but has not confirmed yet. `failed`: it could not apply them and is retrying.
                            `offline`: it is unreachable and will receive the restrictions when it reconnects."
                        cause:
                          anyOf:
                            - enum: [not-asked, silent, old-key, not-admin, missing-record, busy, failure, offline]
                              type: string
                            - {type: "null"}
                          description: A code for `reason`. Null if the host enforces the restrictions.
                        reason:
                          anyOf: [{type: string}, {type: "null"}]
                          description: Why the host is not known to enforce the restrictions, as a clause that follows its name.
                        remedy: {anyOf: [{type: string}, {type: "null"}], description: "What to do, as a sentence."}
                      required: [id, name, state, cause, reason, remedy]
                    description: The hosts that must enforce them, by name. Empty if `kinds` is empty.
                required: [kinds, enforced, hosts]
        default:
          description: Failure, PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/report:
    get:
      summary: Get everything that a bug report needs, without secrets
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/ReportView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/options/compare:
    post:
      summary: Check whether the router is already running with these options
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties: {configuration: {type: string}, arguments: {type: array, items: {type: string}}}
              required: [configuration, arguments]
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {type: object, properties: {same: {type: boolean}}, required: [same]}}
        default:
          description: Failure, CONFIG_INVALID, CONFIG_FILE_UNREADABLE
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/log-level:
    put:
      summary: Set the log level until the router exits
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties: {level: {enum: [debug, info, warn, error], type: string}}
              required: [level]
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {type: object, properties: {done: {const: true}}, required: [done]}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/connect:
    post:
      summary: Add targets to connect to
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                targets:
                  type: array
                  items: {type: string, minLength: 1, maxLength: 4096}
                  maxItems: 1000
                  description: Host names or addresses, with or without `:PORT`.
                replace: {type: boolean, description: Forget all other targets., default: false}
              required: [targets]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/forget:
    post:
      summary: Stop connecting to targets
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                targets: {type: array, items: {type: string, minLength: 1, maxLength: 4096}, maxItems: 1000}
              required: [targets]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/found:
    post:
      summary: Bootstrap a password-protected mesh without waiting for missing hosts, or bootstrap a mesh again after it lost
        its address records
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, NOT_A_MEMBER
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/members:
    get:
      summary: List the members of the mesh and open invitations
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  admission:
                    enum: [invitation, password, open]
                    type: string
                    description: "Who may join: hosts that an admin admits, hosts with the password, or any machine that can reach a
                      member."
                  fingerprint:
                    anyOf: [{type: string}, {type: "null"}]
                    description: The public half of the recovery key. Anyone who has it can discover host names.
                  admin: {type: boolean, description: Whether this host is an admin.}
                  adminHeardMs:
                    anyOf: [{type: integer}, {type: "null"}]
                    description: Time since an admin was last reachable. Admissions and removals since then may be unknown here.
                  members:
                    type: array
                    items:
                      type: object
                      properties:
                        key: {type: string}
                        id: {type: string}
                        name: {type: string}
                        state: {enum: [admin, member, removed], type: string}
                        by:
                          anyOf: [{type: string}, {type: "null"}]
                          description: The admin that admitted or removed the host.
                        at: {type: integer, description: Unix time in seconds.}
                        reachable: {type: boolean}
                        invitation:
                          anyOf: [{type: string}, {type: "null"}]
                          description: The ID of the invitation with which the host joined.
                        networks:
                          anyOf:
                            - type: array
                              items:
                                type: object
                                properties:
                                  name: {type: string}
                                  subnet: {anyOf: [{type: string}, {type: "null"}], description: Null for the default network.}
                                required: [name, subnet]
                            - {type: "null"}
                          description: The networks that an admin has confined the host to. Null if it may use all networks.
                        ephemeralSeconds:
                          anyOf: [{type: integer}, {type: "null"}]
                          description: The host is removed after it has been offline for this many seconds. Null if it is never removed
                            automatically.
                        cluster:
                          anyOf: [{type: string}, {type: "null"}]
                          description: The Kubernetes cluster that runs the host as a dedicated node and may remove it. Null if there is none.
                        limit:
                          anyOf:
                            - type: array
                              items:
                                type: object
                                properties:
                                  name: {type: string}
                                  subnet: {anyOf: [{type: string}, {type: "null"}], description: Null for the default network.}
                                required: [name, subnet]
                            - {type: "null"}
                          description: The networks for which the host joined, and those that its root user has accepted since. The host uses no
                            others, whatever `networks` grants. Null if it has no limit.
                        nodeRole:
                          anyOf:
                            - type: object
                              properties: {cluster: {type: string}, state: {enum: [requested, approved, ended], type: string}}
                              required: [cluster, state]
                            - {type: "null"}
                          description: The host's latest request to also become a cluster node. Null if it has made none.
                        featureLevel:
                          type: integer
                          description: The feature level that the host has announced. It cannot enforce policies or terms that need a higher
                            level.
                      required:
                        [
                          key,
                          id,
                          name,
                          state,
                          by,
                          at,
                          reachable,
                          invitation,
                          networks,
                          ephemeralSeconds,
                          cluster,
                          limit,
                          nodeRole,
                          featureLevel
                        ]
                  invitations:
                    type: array
                    items:
                      type: object
                      properties:
                        id: {type: string}
                        by: {type: string, description: The admin that created the invitation.}
                        uses: {type: integer, description: The number of hosts that the invitation admits.}
                        used: {type: integer}
                        expires: {type: integer, description: "Unix time in seconds, or 4294967295 for never."}
                        networks:
                          anyOf:
                            - type: array
                              items:
                                type: object
                                properties:
                                  name: {type: string}
                                  subnet: {anyOf: [{type: string}, {type: "null"}], description: Null for the default network.}
                                required: [name, subnet]
                            - {type: "null"}
                          description: The networks that an admin has confined the host to. Null if it may use all networks.
                        ephemeralSeconds:
                          anyOf: [{type: integer}, {type: "null"}]
                          description: The host is removed after it has been offline for this many seconds. Null if it is never removed
                            automatically.
                        cluster:
                          anyOf: [{type: string}, {type: "null"}]
                          description: The Kubernetes cluster that runs the host as a dedicated node and may remove it. Null if there is none.
                      required: [id, by, uses, used, expires, networks, ephemeralSeconds, cluster]
                required: [admission, fingerprint, admin, adminHeardMs, members, invitations]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/members/invitations:
    post:
      summary: Invite a host
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                uses:
                  type: integer
                  minimum: 1
                  maximum: 4096
                  description: The number of hosts that the invitation admits. The default is 1, or 4096 for a cluster.
                networks:
                  type: array
                  items: {type: string, minLength: 1, maxLength: 4096}
                  maxItems: 1000
                  description: Confines the invited hosts to these networks. If empty, they may use all networks.
                  default: []
                ephemeralSeconds:
                  type: integer
                  minimum: 60
                  maximum: 31622400
                  description: An invited host is removed after it has been offline for this many seconds. If absent, it remains a member.
                cluster:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: The invited hosts are the nodes of the Kubernetes cluster with this name.
                replace:
                  type: boolean
                  description: Replace the current invitation for `cluster`. Its terms, uses and expiry become the defaults for the new
                    invitation.
                  default: false
                allowOutdated:
                  type: boolean
                  description: Make the change even if some members are below the required feature level. Those hosts will block all
                    traffic that the change could affect.
                  default: false
                seconds:
                  type: integer
                  minimum: 60
                  maximum: 31622400
                  description: Seconds until the invitation expires. The default is 3600; for a cluster, it never expires.
                addresses:
                  type: array
                  items: {type: string, minLength: 1, maxLength: 4096}
                  maxItems: 4
                  description: The addresses at which new hosts reach this host, with or without `:PORT`. If empty, the router chooses an
                    address in each of this host's networks and, behind a NAT, addresses of the members that it dials.
                  default: []
                connect:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: The new host's address, with or without `:PORT`. This host dials it, as with `POST /v1/connect`.
              required: []
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  token: {type: string, description: For `weave join TOKEN`.}
                  addresses: {type: array, items: {type: string}, description: The addresses in the token.}
                  omitted:
                    type: array
                    items: {type: string}
                    description: Additional addresses of this host that do not fit in the token.
                  privateOnly:
                    type: boolean
                    description: True if the router chose the addresses and they are probably all unreachable from the internet.
                  vpns:
                    type: array
                    items: {type: string}
                    description: The interfaces of VPNs and other tunnels on which the router chose an address, such as `tailscale0`.
                  id: {type: string}
                  expires: {type: integer, description: "Unix time in seconds, or 4294967295 for never."}
                  networks:
                    anyOf:
                      - type: array
                        items:
                          type: object
                          properties:
                            name: {type: string}
                            subnet: {anyOf: [{type: string}, {type: "null"}], description: Null for the default network.}
                          required: [name, subnet]
                      - {type: "null"}
                    description: The networks that an admin has confined the host to. Null if it may use all networks.
                  ephemeralSeconds:
                    anyOf: [{type: integer}, {type: "null"}]
                    description: The host is removed after it has been offline for this many seconds. Null if it is never removed
                      automatically.
                  cluster:
                    anyOf: [{type: string}, {type: "null"}]
                    description: The Kubernetes cluster that runs the host as a dedicated node and may remove it. Null if there is none.
                required: [token, addresses, omitted, privateOnly, vpns, id, expires, networks, ephemeralSeconds, cluster]
        default:
          description: Failure, HOSTS_OUTDATED, NOT_AN_ADMIN, MESH_HAS_PASSWORD, ADMIN_FULL, NETWORK_UNKNOWN, CLUSTER_NAME_TAKEN,
            NOT_A_MEMBER
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/members/invitations/{id}:
    delete:
      summary: Remove an invitation
      parameters:
        - {name: id, in: path, required: true, schema: {type: string, minLength: 1, maxLength: 4096}}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, NOT_AN_ADMIN, INVITATION_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/members/admit:
    post:
      summary: Readmit a removed host
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties: {peer: {type: string, minLength: 1, maxLength: 4096, description: "A host name, ID or key."}}
              required: [peer]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, NOT_AN_ADMIN, PEER_UNKNOWN, REMOVED_BY_ANOTHER, ADMISSION_UNKNOWN, ADMIN_FULL
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/members/nodes:
    post:
      summary: Admit a new key as a node of a Kubernetes cluster, or make this admin a node
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                key: {type: string, pattern: "^[0-9a-f]{64}$", description: The key of the node's router.}
                name: {type: string, minLength: 1, maxLength: 4096, description: The name of its Node.}
                cluster: {type: string, minLength: 1, maxLength: 4096}
              required: [key, name, cluster]
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {type: object, properties: {done: {const: true}}, required: [done]}}
        default:
          description: Failure, NOT_AN_ADMIN, ADMIN_FULL, NODE_KEY_REFUSED, NODE_ROLE_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/members/vouch:
    post:
      summary: Ask an admin to admit a cluster node, or ask the admin that invited the cluster to remove one. The result
        appears in the member list
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                key: {type: string, pattern: "^[0-9a-f]{64}$", description: The key of the node's router.}
                name: {type: string, minLength: 1, maxLength: 4096, description: The name of its Node.}
                token:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: From `weave invite --cluster NAME`.
                ejects:
                  type: boolean
                  description: Request that the node be removed instead of admitted.
                  default: false
              required: [key, name, token]
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {type: object, properties: {done: {const: true}}, required: [done]}}
        default:
          description: Failure, NOT_A_MEMBER, INVITATION_UNKNOWN, ADMIN_FULL, ADMIN_UNREACHABLE, NODE_KEY_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/members/rename:
    post:
      summary: Rename a host
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                peer: {type: string, minLength: 1, maxLength: 4096, description: "A host name, ID or key."}
                name: {type: string, minLength: 1, maxLength: 4096, description: "1 to 63 letters, digits, - _ ."}
              required: [peer, name]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, NOT_AN_ADMIN, PEER_UNKNOWN, PEER_AMBIGUOUS, HOST_NAME_TAKEN, ADMIN_FULL
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/confinement/gaps:
    get:
      summary: List the settings that weaken the confinement of hosts
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    feature: {type: string, description: "The setting that weakens confinement, with its host."}
                    hosts:
                      type: array
                      items: {type: string}
                      description: The confined hosts and invitations that it affects.
                    effect: {type: string, description: "What such a host can do, and how to prevent that."}
                  required: [feature, hosts, effect]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/members/confine:
    post:
      summary: Change the networks that a member may use
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                peer: {type: string, minLength: 1, maxLength: 4096, description: "A host name, ID or key."}
                networks:
                  anyOf:
                    - {type: array, items: {type: string, minLength: 1, maxLength: 4096}, maxItems: 1000}
                    - {type: "null"}
                  description: The only networks that the host may use from now on. Null allows all networks.
                allowOutdated:
                  type: boolean
                  description: Make the change even if some members are below the required feature level. Those hosts will block all
                    traffic that the change could affect.
                  default: false
              required: [peer, networks]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, HOSTS_OUTDATED, NOT_AN_ADMIN, MESH_HAS_PASSWORD, HOST_IS_ADMIN, PEER_UNKNOWN, PEER_AMBIGUOUS,
            NETWORK_UNKNOWN, ADMIN_FULL
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/members/accept:
    post:
      summary: Accept additional networks beyond those that this host joined for
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                networks:
                  anyOf:
                    - {type: array, items: {type: string, minLength: 1, maxLength: 4096}, maxItems: 1000}
                    - {type: "null"}
                  description: Additional networks that this host will use if an admin grants them. Null accepts all networks.
              required: [networks]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, NETWORK_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/members/eject:
    post:
      summary: Remove a host. All members then reject it and delete its names and labels
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                peer: {type: string, minLength: 1, maxLength: 4096, description: "A host name, ID or key."}
                releaseSeconds:
                  type: integer
                  minimum: 0
                  maximum: 31622400
                  description: Seconds until other hosts may use the removed host's addresses. Until then, you can readmit the host.
                  default: 86400
                keepToken:
                  type: boolean
                  description: Keep the host's invitation valid, if it is for multiple hosts. The token can then admit another host in its
                    place.
                  default: false
              required: [peer]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, NOT_AN_ADMIN, HOST_IS_ADMIN, PEER_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/members/recover:
    post:
      summary: Make this host an admin, with the recovery phrase
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                phrase:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: The 12 words of the recovery phrase, or the Secret of the cluster that bootstrapped the mesh. Not required
                    on a host that has the mesh password.
                dismiss:
                  type: array
                  items: {type: string, minLength: 1, maxLength: 4096, description: "A host name, ID or key."}
                  maxItems: 1000
                  description: Admins to demote. Their changes remain in effect if this host has received them.
                  default: []
              required: []
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  warnings:
                    type: array
                    items: {type: string}
                    description: What the user should check, such as hosts whose records exceeded a limit and were lost.
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [warnings, changed]
        default:
          description: Failure, RECOVERY_PHRASE_WRONG, PEER_UNKNOWN, NOT_A_MEMBER
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/members/recovery-key:
    post:
      summary: Replace the recovery key, and make this host the only admin. The new phrase is in the state directory
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  fingerprint: {type: string, pattern: "^[0-9a-f]{64}$", description: The public half of the key.}
                  warnings:
                    type: array
                    items: {type: string}
                    description: What the user should check, such as hosts whose records exceeded a limit and were lost.
                required: [fingerprint, warnings]
        default:
          description: Failure, MESH_HAS_PASSWORD, NOT_A_MEMBER
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    put:
      summary: Trust a recovery key that another host created. Takes up to 30 seconds
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                fingerprint: {type: string, pattern: "^[0-9a-f]{64}$", description: The public half of the key.}
              required: [fingerprint]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, MESH_HAS_PASSWORD, RECOVERY_KEY_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/stop:
    post:
      summary: Stop the router and the datapath process, leaving containers and state in place
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {type: object, properties: {done: {const: true}}, required: [done]}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/leave:
    post:
      summary: Hand over this host's addresses, remove everything from the host, and stop the router
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                force:
                  type: boolean
                  description: Leave even if no other host takes over the addresses.
                  default: false
              required: []
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {type: object, properties: {done: {const: true}}, required: [done]}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/trace:
    get:
      summary: Find the path to a host and explain why other paths are not used. Probes for several seconds
      parameters:
        - name: to
          in: query
          required: true
          description: A host name, ID or key prefix.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/TraceView"}}}
        default:
          description: Failure, PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/hosts:
    get:
      summary: List the hosts with the path to each. Queries the hosts and probes the paths, for up to 12 s
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    id: {type: string}
                    name: {type: string}
                    downSince:
                      anyOf: [{type: integer}, {type: "null"}]
                      description: When this router found the listed host's router unreachable, as Unix time in milliseconds. Null if it is
                        reachable.
                    ephemeral: {type: boolean}
                    confined: {type: boolean, description: Whether the host may use only some networks.}
                    path:
                      enum: [self, direct, relayed, tcp, idle, unreachable, down]
                      type: string
                      description: "tcp: the slow fallback, because UDP is blocked; idle: no path is open yet; unreachable: its router is
                        running, but no packets arrive; down: the host is not responding."
                    via: {anyOf: [{type: string}, {type: "null"}], description: The relay.}
                    encrypted:
                      anyOf: [{type: boolean}, {type: "null"}]
                      description: Whether the path is encrypted. Null if there is no path.
                    rttMicros: {anyOf: [{type: number}, {type: "null"}]}
                    endpoint:
                      anyOf: [{type: string}, {type: "null"}]
                      description: The address and UDP port of the peer, or of the relay.
                    interface: {anyOf: [{type: string}, {type: "null"}], description: This host's interface on the path.}
                    loss:
                      anyOf: [{type: number}, {type: "null"}]
                      description: The packet loss towards the peer in the last minute, from 0 to 1. Null if it was not measured, for example
                        because there was no traffic.
                    connected:
                      type: boolean
                      description: Whether this router can reach the host's router, directly or through other hosts.
                    address:
                      anyOf: [{type: string}, {type: "null"}]
                      description: The host's address on the default network. Null if the host has none, or has not responded.
                    exposed:
                      anyOf: [{type: boolean}, {type: "null"}]
                      description: Whether `address` accepts connections. Null if the host has not responded.
                    ready:
                      anyOf: [{type: boolean}, {type: "null"}]
                      description: Whether the host's router is ready. Null if the host has not responded.
                    version:
                      anyOf: [{type: string}, {type: "null"}]
                      description: The version of the host's router. Null if the host has not responded.
                    containers: {type: integer}
                    dependents:
                      type: object
                      properties:
                        count: {type: integer}
                        pairs:
                          type: array
                          items: {type: array, items: {type: string}}
                          description: The host IDs of the first 16 pairs.
                      required: [count, pairs]
                      description: The pairs of other hosts that could no longer reach each other if this host failed. They are reported for
                        at most 8 hosts.
                  required:
                    [
                      id,
                      name,
                      downSince,
                      ephemeral,
                      confined,
                      path,
                      via,
                      encrypted,
                      rttMicros,
                      endpoint,
                      interface,
                      loss,
                      connected,
                      address,
                      exposed,
                      ready,
                      version,
                      containers,
                      dependents
                    ]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/hosts/containers:
    get:
      summary: List containers on all hosts. Queries the hosts for their traffic counters, for up to 2 s
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    id: {type: string}
                    name: {type: string}
                    downSince:
                      anyOf: [{type: integer}, {type: "null"}]
                      description: When this router found the listed host's router unreachable, as Unix time in milliseconds. Null if it is
                        reachable.
                    ephemeral: {type: boolean}
                    confined: {type: boolean, description: Whether the host may use only some networks.}
                    containers:
                      type: array
                      items: {$ref: "#/components/schemas/MapContainerView"}
                      description: The host's containers. If the host is down, the ones that it last published.
                    published:
                      type: array
                      items: {$ref: "#/components/schemas/MapPortView"}
                      description: The host's ports that forward to containers on any host. Empty if it did not respond.
                  required: [id, name, downSince, ephemeral, confined, containers, published]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/map:
    get:
      summary: Get the map of the whole mesh. For the next 30 s the router asks other hosts to describe themselves
      parameters:
        - name: protection
          in: query
          required: false
          description: Also evaluate how policies protect each container, which takes longer in a large mesh.
          schema: {type: boolean, default: false}
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/MapView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/map/link:
    post:
      summary: Create a link to the map for a browser on this host
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/MapLinkView"}}}
        default:
          description: Failure, MAP_NOT_SERVED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/flows:
    get:
      summary: List the 1,000 busiest connections of this host's containers in the last hour
      parameters:
        - name: ends
          in: query
          required: false
          description: Return only flows with an end that matches one of these strings. An address, or the name of a container,
            host or service, must match exactly. Any other string matches as a substring of a name or address.
          schema: {type: array, items: {type: string}}
        - name: denied
          in: query
          required: false
          description: Return only denied flows. Flows from the last hour are then listed newest first.
          schema: {type: boolean}
        - name: sinceMs
          in: query
          required: false
          description: Only flows that were last seen within this many milliseconds. That time is only known to within a minute,
            so flows that are up to a minute older are included too.
          schema: {type: integer, minimum: 0}
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/FlowsView"}}}
        default:
          description: Failure, FLOWS_NOT_COUNTED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/flows/week:
    get:
      summary: List distinct connections from the last week, as recorded by this host or by all hosts
      parameters:
        - name: ends
          in: query
          required: false
          description: Return only flows with an end that matches one of these strings. An address, or the name of a container,
            host or service, must match exactly. Any other string matches as a substring of a name or address.
          schema: {type: array, items: {type: string}}
        - name: denied
          in: query
          required: false
          description: Return only denied flows. Flows from the last hour are then listed newest first.
          schema: {type: boolean}
        - name: sinceMs
          in: query
          required: false
          description: Only flows that were last seen within this many milliseconds. That time is only known to within a minute,
            so flows that are up to a minute older are included too.
          schema: {type: integer, minimum: 0}
        - name: hosts
          in: query
          required: false
          description: "Whose connection history to list; default: self."
          schema: {enum: [self, all], type: string}
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/FlowRecordsView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/flows/probes:
    post:
      summary: Announce test packets for the next 10 s, so that they are not listed as connections
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/ProbesRequest"}}}
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {type: object, properties: {done: {const: true}}, required: [done]}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/multicast:
    get:
      summary: List multicast groups with their listeners and rates
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  groups:
                    type: array
                    items:
                      type: object
                      properties:
                        network: {type: string, description: The network's name.}
                        group: {type: string, description: "`239.1.2.3` or `ff05::2`."}
                        hosts:
                          type: array
                          items:
                            type: object
                            properties: {id: {type: string}, name: {type: string}}
                            required: [id, name]
                          description: The hosts that have listeners, including this host.
                        local:
                          type: array
                          items: {type: string}
                          description: "The listeners on this host: IDs of containers, names of other ports, or the bridge's name for the host
                            itself."
                        sentBytesPerSecond:
                          type: integer
                          description: Bytes sent to other hosts in the last second. Each frame counts once.
                        receivedBytesPerSecond: {type: integer, description: Bytes received from other hosts in the last second.}
                      required: [network, group, hosts, local, sentBytesPerSecond, receivedBytesPerSecond]
                    description: Groups with listeners in the mesh, or with traffic on this host. Link-local control groups are not listed.
                  unfiltered:
                    type: array
                    items:
                      type: object
                      properties:
                        host:
                          type: object
                          properties: {id: {type: string}, name: {type: string}}
                          required: [id, name]
                        network: {anyOf: [{type: string}, {type: "null"}], description: "Null: all networks."}
                      required: [host, network]
                    description: Hosts that receive all groups, because they have just started or have too many groups.
                required: [groups, unfiltered]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/events:
    get:
      summary: "Stream events: connections, paths, hosts, addresses, names, drops. A keep-alive comment is sent every 15 s"
      responses:
        "200":
          description: Success
          content: {text/event-stream: {schema: {$ref: "#/components/schemas/EventView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/containers:
    get:
      summary: List attached containers, and removed containers that still have addresses
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {type: array, items: {$ref: "#/components/schemas/ContainerView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    post:
      summary: Attach a container. This request is idempotent
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/AttachRequest"}}}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  id: {type: string}
                  name: {type: string, description: The container's name in Docker or podman.}
                  interface: {type: string}
                  network:
                    type: string
                    description: The name of the container's network. Absent for the default network.
                  hostInterface:
                    anyOf: [{type: string}, {type: "null"}]
                    description: The host's end of the interface. Null if the interface no longer exists.
                  closed: {type: boolean, description: All traffic is blocked until the container's labels are known.}
                  allowlists:
                    type: array
                    items:
                      type: object
                      properties:
                        scope:
                          enum: [container, host, mesh]
                          type: string
                          description: "`container`: the allowlist of a single container. `host`: a network's allowlist on this host. `mesh`: a
                            network's allowlist on all hosts, signed by an admin."
                        name: {type: string, description: The name of the container or of the network.}
                      required: [scope, name]
                    description: The egress allowlists that restrict the container.
                  mac: {anyOf: [{type: string}, {type: "null"}]}
                  addresses:
                    type: array
                    items: {type: string}
                    description: Addresses with a prefix length, such as `10.32.0.1/13`.
                  ipv6: {type: array, items: {type: string}}
                  warnings: {type: array, items: {type: string}}
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [id, interface, hostInterface, mac, addresses, ipv6, warnings, changed]
        default:
          description: Failure, ADDRESS_INVALID, NAME_INVALID, POLICY_INVALID, NETWORK_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/containers/{container}:
    delete:
      summary: Detach a container and release its addresses
      parameters:
        - name: container
          in: path
          required: true
          description: The container, as in `POST /v1/containers`, or a prefix of its recorded ID.
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: interface
          in: query
          required: false
          description: Only this interface.
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: network
          in: query
          required: false
          description: Only the interfaces on this network.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  id: {type: string}
                  interface: {type: string}
                  released: {type: array, items: {type: string}, description: The addresses that were released.}
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [id, interface, released, changed]
        default:
          description: Failure, CONTAINER_UNKNOWN, DETACH_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/networks:
    get:
      summary: List the networks of the mesh
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {type: array, items: {$ref: "#/components/schemas/NetworkView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    post:
      summary: Create a mesh-wide network. This request is idempotent
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                name:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: Up to 128 letters, digits and `_.-`.
                subnet: {type: string, minLength: 1, maxLength: 4096}
                ipv6:
                  type: boolean
                  description: Give containers IPv6 addresses too. This also applies to an existing network.
              required: [name]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  number:
                    type: integer
                    description: The number that identifies the network in each frame; 0 for the default network `weave`.
                  subnet: {type: string}
                  ipv6:
                    type: boolean
                    description: Containers get IPv6 addresses even if their runtime does not ask for them.
                  hosts:
                    anyOf: [{type: array, items: {type: string}}, {type: "null"}]
                    description: Names of the reachable hosts that use it. Null if all hosts use it.
                  warnings:
                    type: array
                    items: {type: string}
                    description: Conflicts with what other hosts declared.
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [name, number, subnet, ipv6, hosts, warnings, changed]
        default:
          description: Failure, NETWORK_INVALID, NETWORK_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/networks/{name}:
    delete:
      summary: Remove a network from the whole mesh
      parameters:
        - name: name
          in: path
          required: true
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, NETWORK_IN_USE, NETWORK_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/allowlists:
    get:
      summary: List the egress allowlists of this host's containers and networks
      parameters:
        - name: container
          in: query
          required: false
          description: Return only the allowlists that apply to this container.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    scope:
                      enum: [container, host, mesh]
                      type: string
                      description: "`container`: the allowlist of a single container. `host`: a network's allowlist on this host. `mesh`: a
                        network's allowlist on all hosts, signed by an admin."
                    name: {type: string, description: The name of the container or of the network.}
                    entries:
                      type: array
                      items: {type: string}
                      description: The allowed destinations, such as `*.example.org:443`.
                    initial:
                      anyOf: [{type: array, items: {type: string}}, {type: "null"}]
                      description: The entries in the `weave.egress` label. Null for a mesh-wide allowlist.
                    containers:
                      type: array
                      items: {type: string}
                      description: The running containers on this host that the allowlist applies to.
                  required: [scope, name, entries, initial, containers]
        default:
          description: Failure, CONTAINER_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/allowlists/edit:
    post:
      summary: Add or remove allowlist entries. Returns once the kernel is enforcing the new allowlist
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                container:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: The name or ID of a container. Specify either this field or `network`.
                network:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: The name of a network that has an allowlist on this host.
                add:
                  type: array
                  items: {type: string, minLength: 1, maxLength: 4096}
                  maxItems: 1000
                  default: []
                remove:
                  type: array
                  items: {type: string, minLength: 1, maxLength: 4096}
                  maxItems: 1000
                  default: []
              required: []
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  scope:
                    enum: [container, host, mesh]
                    type: string
                    description: "`container`: the allowlist of a single container. `host`: a network's allowlist on this host. `mesh`: a
                      network's allowlist on all hosts, signed by an admin."
                  name: {type: string, description: The name of the container or of the network.}
                  entries:
                    type: array
                    items: {type: string}
                    description: The allowed destinations, such as `*.example.org:443`.
                  initial:
                    anyOf: [{type: array, items: {type: string}}, {type: "null"}]
                    description: The entries in the `weave.egress` label. Null for a mesh-wide allowlist.
                  containers:
                    type: array
                    items: {type: string}
                    description: The running containers on this host that the allowlist applies to.
                  changed: {type: boolean}
                  warnings:
                    type: array
                    items: {type: string}
                    description: Added entries that another allowlist still denies, and removed entries that a wider entry still allows.
                required: [scope, name, entries, initial, containers, changed, warnings]
        default:
          description: Failure, CONTAINER_UNKNOWN, ALLOWLIST_UNKNOWN, NETWORK_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/allowlists/mesh/{network}:
    put:
      summary: Create or replace a network's mesh-wide allowlist. The network need not exist yet
      parameters:
        - name: network
          in: path
          required: true
          description: The name of a separate network.
          schema: {type: string, minLength: 1, maxLength: 4096}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [entries]
              properties:
                entries:
                  type: array
                  items: {type: string, minLength: 1, maxLength: 4096}
                  maxItems: 1000
                  description: Entries in the format of the `weave.egress` label, such as `*.example.org:443`.
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  network: {type: string}
                  before:
                    anyOf: [{type: array, items: {type: string}}, {type: "null"}]
                    description: The previously allowed entries. Null if there was no allowlist.
                  after:
                    anyOf: [{type: array, items: {type: string}}, {type: "null"}]
                    description: The currently allowed entries. Null if there is no allowlist.
                  warnings:
                    type: array
                    items: {type: string}
                    description: Removed entries that a wider entry still allows.
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [network, before, after, warnings, changed]
        default:
          description: Failure, NOT_AN_ADMIN, NETWORK_INVALID, NETWORK_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    patch:
      summary: Add and remove entries of a network's mesh-wide allowlist. Adding an entry creates the allowlist if necessary
      parameters:
        - name: network
          in: path
          required: true
          description: The name of a separate network.
          schema: {type: string, minLength: 1, maxLength: 4096}
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              required: []
              properties:
                add:
                  type: array
                  items: {type: string, minLength: 1, maxLength: 4096}
                  maxItems: 1000
                  description: Entries in the format of the `weave.egress` label, such as `*.example.org:443`.
                  default: []
                remove:
                  type: array
                  items: {type: string, minLength: 1, maxLength: 4096}
                  maxItems: 1000
                  description: Entries in the format of the `weave.egress` label, such as `*.example.org:443`.
                  default: []
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  network: {type: string}
                  before:
                    anyOf: [{type: array, items: {type: string}}, {type: "null"}]
                    description: The previously allowed entries. Null if there was no allowlist.
                  after:
                    anyOf: [{type: array, items: {type: string}}, {type: "null"}]
                    description: The currently allowed entries. Null if there is no allowlist.
                  warnings:
                    type: array
                    items: {type: string}
                    description: Removed entries that a wider entry still allows.
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [network, before, after, warnings, changed]
        default:
          description: Failure, NOT_AN_ADMIN, NETWORK_INVALID, NETWORK_REFUSED, NETWORK_UNKNOWN, ALLOWLIST_UNKNOWN, HOSTS_OUTDATED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      summary: Delete a network's mesh-wide allowlist, so that it no longer restricts the network's containers
      parameters:
        - name: network
          in: path
          required: true
          description: The name of a separate network.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  network: {type: string}
                  before:
                    anyOf: [{type: array, items: {type: string}}, {type: "null"}]
                    description: The previously allowed entries. Null if there was no allowlist.
                  after:
                    anyOf: [{type: array, items: {type: string}}, {type: "null"}]
                    description: The currently allowed entries. Null if there is no allowlist.
                  warnings:
                    type: array
                    items: {type: string}
                    description: Removed entries that a wider entry still allows.
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [network, before, after, warnings, changed]
        default:
          description: Failure, NOT_AN_ADMIN, NETWORK_INVALID, NETWORK_REFUSED, ALLOWLIST_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/allowlists/suggestion:
    get:
      summary: Suggest allowlists for a container from this host's connection history, based on what it used or on its current
        allowlists plus what they denied
      parameters:
        - name: container
          in: query
          required: true
          description: The name of a container, which may have been removed.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  lists:
                    type: array
                    items:
                      type: object
                      properties:
                        list:
                          anyOf:
                            - type: object
                              properties:
                                scope:
                                  enum: [container, host, mesh]
                                  type: string
                                  description: "`container`: the allowlist of a single container. `host`: a network's allowlist on this host. `mesh`: a
                                    network's allowlist on all hosts, signed by an admin."
                                name: {type: string, description: The name of the container or of the network.}
                              required: [scope, name]
                            - {type: "null"}
                          description: The allowlist to extend. Null if the container has none.
                        entries:
                          type: array
                          items: {type: string}
                          description: The current entries, followed by the added ones.
                        added:
                          type: array
                          items:
                            type: object
                            properties:
                              entry: {type: string}
                              reason:
                                enum: [connected, resolved, denied]
                                type: string
                                description: "connected: the container has connected to it; resolved: it has only resolved the name; denied: the
                                  allowlist has denied it."
                            required: [entry, reason]
                      required: [list, entries, added]
                    description: One item for each applicable allowlist, starting with the container's own. There is always at least one.
                  omitted:
                    type: array
                    items:
                      type: object
                      properties:
                        peer: {type: string, description: The destination's name or address.}
                        protocol: {type: string, description: "The protocol, as in `FlowView`."}
                        port: {anyOf: [{type: integer}, {type: "null"}]}
                        reason:
                          enum: [unanswered, dns-server, no-entry]
                          type: string
                          description: "unanswered: the server never replied; dns-server: the entry would allow queries for any name; no-entry: no
                            entry allows the destination safely."
                      required: [peer, protocol, port, reason]
                    description: Recorded flows that get no entry.
                  incomplete:
                    type: array
                    items: {type: string}
                    description: Why the allowlists may not work as they are, one sentence per reason.
                required: [lists, omitted, incomplete]
        default:
          description: Failure, CONTAINER_UNKNOWN, FLOWS_NOT_COUNTED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/services:
    get:
      summary: List the services of the mesh, with their replicas
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    name: {type: string, description: "The name from the `weave.service` label, such as `web`."}
                    dnsName: {type: string, description: Such as `web.weave.internal`.}
                    network: {type: string}
                    address:
                      anyOf: [{type: string}, {type: "null"}]
                      description: The service's address for this host's containers. Null if it has none.
                    problem: {type: string, description: "Why the service has no address, and what to do."}
                    health:
                      enum: [ok, degraded, down]
                      type: string
                      description: "`down`: no replica is ready. `degraded`: some are ready, and some are unhealthy or unreachable."
                    retired:
                      type: boolean
                      description: No container has the label any longer. The address stays reserved for future replicas.
                    replicas:
                      type: array
                      items:
                        type: object
                        properties:
                          id:
                            type: string
                            description: The container's ID. It starts with `weave:` if the addresses belong to no container.
                          container: {type: string, description: The container's name.}
                          host:
                            type: object
                            properties: {id: {type: string}, name: {type: string}}
                            required: [id, name]
                          addresses:
                            type: array
                            items: {type: string}
                            description: The replica's own addresses. Empty if it is stopped.
                          state:
                            enum: [ready, unhealthy, stopping, unreachable, stopped]
                            type: string
                            description: Only a `ready` replica receives new connections. `unhealthy` includes a container that is paused, or whose
                              health check has not passed yet. `unreachable` refers to the replica's host.
                        required: [id, container, host, addresses, state]
                  required: [name, dnsName, network, address, health, retired, replicas]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/decisions:
    post:
      summary: Determine whether new connections would be allowed. Queries the other hosts, but sends no probes
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                connections:
                  type: array
                  items:
                    type: object
                    properties:
                      from:
                        oneOf:
                          - type: object
                            properties: {kind: {const: container}, address: {type: string, minLength: 1, maxLength: 4096}}
                            required: [kind, address]
                          - type: object
                            properties: {kind: {const: address}, address: {type: string, minLength: 1, maxLength: 4096}}
                            required: [kind, address]
                          - type: object
                            properties:
                              kind: {const: host}
                              host:
                                type: string
                                minLength: 1
                                maxLength: 4096
                                description: The host on which the program runs.
                            required: [kind, host]
                          - type: object
                            properties:
                              kind: {const: outside}
                              address: {type: string, minLength: 1, maxLength: 4096}
                              host:
                                type: string
                                minLength: 1
                                maxLength: 4096
                                description: The host at which its packets arrive.
                              interface:
                                type: string
                                minLength: 1
                                maxLength: 4096
                                description: The interface on which they arrive. Defaults to the interface of the return route.
                            required: [kind, address, host]
                      to: {type: string, minLength: 1, maxLength: 4096}
                      source: {type: string, minLength: 1, maxLength: 4096}
                      protocol:
                        enum: [tcp, udp, sctp, icmp, other]
                        type: string
                        description: "`icmp` is an echo request of either IP family. `other` is any other protocol without ports, such as GRE."
                      port:
                        type: integer
                        minimum: 1
                        maximum: 65535
                        description: Required for tcp, udp and sctp, and ignored otherwise.
                    required: [from, to, protocol]
                  maxItems: 20000
              required: [connections]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  decisions:
                    type: array
                    items:
                      type: object
                      properties:
                        outcome:
                          oneOf:
                            - type: object
                              properties:
                                verdict: {const: allowed}
                                dialled:
                                  type: object
                                  properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                  required: [address, port]
                                  description: The destination before NAT.
                                server:
                                  type: object
                                  properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                  required: [address, port]
                                  description: The destination after NAT, as far as the packet got.
                                client: {type: string, description: "The source address after NAT, as far as the packet got."}
                                translatedBy:
                                  type: array
                                  items: {enum: [service, publish, runtime_port, recorded], type: string}
                                  description: The features that rewrote the destination, in order.
                                hops:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      host:
                                        type: object
                                        properties: {id: {type: string}, name: {type: string}}
                                        required: [id, name]
                                      entry:
                                        type: object
                                        properties:
                                          kind:
                                            enum: [container, egress, mesh, host, outside]
                                            type: string
                                            description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                              `mesh`: the path from or to another host. `host`: a program on the host.
                                              `outside`: any other interface."
                                          name:
                                            anyOf: [{type: string}, {type: "null"}]
                                            description: The name of the container, of the other host, or of the interface.
                                        required: [kind, name]
                                      exit:
                                        anyOf:
                                          - type: object
                                            properties:
                                              kind:
                                                enum: [container, egress, mesh, host, outside]
                                                type: string
                                                description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                  `mesh`: the path from or to another host. `host`: a program on the
                                                  host. `outside`: any other interface."
                                              name:
                                                anyOf: [{type: string}, {type: "null"}]
                                                description: The name of the container, of the other host, or of the interface.
                                            required: [kind, name]
                                          - {type: "null"}
                                        description: Null if the packet was stopped before it was routed.
                                      source: {type: string, description: The source address with which the packet entered this host.}
                                      destination: {type: string, description: The destination address after this host's translation.}
                                      port: {anyOf: [{type: integer}, {type: "null"}]}
                                    required: [host, entry, exit, source, destination, port]
                                  description: The hosts that the packet passes through. docker-proxy adds a second hop on its host.
                                policies:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      direction: {enum: [egress, ingress], type: string}
                                      pod:
                                        type: string
                                        description: The container or pod that the policies select, as `namespace/name`.
                                      allowed: {type: boolean}
                                      policies:
                                        type: array
                                        items: {type: string}
                                        description: The policy that contains the deciding rule or, if there is none, the policies that isolate the pod.
                                      rule:
                                        anyOf: [{type: string}, {type: "null"}]
                                        description: The deciding rule, as `namespace/name egress 1`. Null if no rule matches.
                                      sentence:
                                        type: string
                                        description: The policies and rules that apply at this end, in evaluation order.
                                    required: [direction, pod, allowed, policies, rule, sentence]
                                  description: The verdict at each end that a policy selects.
                                notes:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      reason:
                                        enum:
                                          [
                                            policy_egress,
                                            policy_ingress,
                                            egress_label,
                                            labels_unknown,
                                            spoofed,
                                            forged_source,
                                            isolated,
                                            not_exposed,
                                            no_gateway,
                                            private_client,
                                            local_only,
                                            loop,
                                            confined,
                                            no_route,
                                            no_return_route,
                                            no_address,
                                            no_receiver
                                          ]
                                        type: string
                                        description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                          `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                          `labels_unknown`: the container is cut off until its labels are known.
                                          `spoofed`: a container used a source address or a role that it was not
                                          assigned. `forged_source`: its source address is not valid for that interface
                                          or program. `isolated`: the source and destination are on separate networks.
                                          `not_exposed`: traffic between the mesh and a host or its other networks
                                          requires weave expose or a route. `no_gateway`: no announced route allows it,
                                          or a published port or a service has no container. `private_client`: a client
                                          of a published port has a private address and needs --masquerade, or has no
                                          return route through the interface it arrived on. `local_only`: its protocol
                                          or address must stay on one host or link. `loop`: it would loop, or send a
                                          tunnel through itself. `confined`: an admin has confined a host to other
                                          networks or routes. `no_route`: the sender or its host has no route to the
                                          destination. `no_return_route`: the client's packets arrive, but the replies
                                          are lost. The server is not protected. `no_address`: the sender has no address
                                          in the destination's IP family. `no_receiver`: no container or host has the
                                          destination address."
                                      host:
                                        type: object
                                        properties: {id: {type: string}, name: {type: string}}
                                        required: [id, name]
                                        description: The host that blocks the packet.
                                      sentence: {type: string}
                                      remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                    required: [reason, host, sentence, remedy]
                                  description: Why the packet probably does not reach the intended server even though nothing drops it, for example
                                    because the sender does not use a route.
                              required: [verdict, dialled, server, client, translatedBy, hops, policies, notes]
                            - type: object
                              properties:
                                verdict: {const: denied}
                                reason:
                                  enum:
                                    [
                                      policy_egress,
                                      policy_ingress,
                                      egress_label,
                                      labels_unknown,
                                      spoofed,
                                      forged_source,
                                      isolated,
                                      not_exposed,
                                      no_gateway,
                                      private_client,
                                      local_only,
                                      loop,
                                      confined,
                                      no_route,
                                      no_return_route,
                                      no_address,
                                      no_receiver
                                    ]
                                  type: string
                                  description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                    `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                    `labels_unknown`: the container is cut off until its labels are known. `spoofed`: a
                                    container used a source address or a role that it was not assigned. `forged_source`:
                                    its source address is not valid for that interface or program. `isolated`: the
                                    source and destination are on separate networks. `not_exposed`: traffic between the
                                    mesh and a host or its other networks requires weave expose or a route.
                                    `no_gateway`: no announced route allows it, or a published port or a service has no
                                    container. `private_client`: a client of a published port has a private address and
                                    needs --masquerade, or has no return route through the interface it arrived on.
                                    `local_only`: its protocol or address must stay on one host or link. `loop`: it
                                    would loop, or send a tunnel through itself. `confined`: an admin has confined a
                                    host to other networks or routes. `no_route`: the sender or its host has no route to
                                    the destination. `no_return_route`: the client's packets arrive, but the replies are
                                    lost. The server is not protected. `no_address`: the sender has no address in the
                                    destination's IP family. `no_receiver`: no container or host has the destination
                                    address."
                                host:
                                  type: object
                                  properties: {id: {type: string}, name: {type: string}}
                                  required: [id, name]
                                  description: The host that blocks the packet.
                                sentence: {type: string}
                                remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                dialled:
                                  type: object
                                  properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                  required: [address, port]
                                  description: The destination before NAT.
                                server:
                                  type: object
                                  properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                  required: [address, port]
                                  description: The destination after NAT, as far as the packet got.
                                client: {type: string, description: "The source address after NAT, as far as the packet got."}
                                translatedBy:
                                  type: array
                                  items: {enum: [service, publish, runtime_port, recorded], type: string}
                                  description: The features that rewrote the destination, in order.
                                hops:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      host:
                                        type: object
                                        properties: {id: {type: string}, name: {type: string}}
                                        required: [id, name]
                                      entry:
                                        type: object
                                        properties:
                                          kind:
                                            enum: [container, egress, mesh, host, outside]
                                            type: string
                                            description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                              `mesh`: the path from or to another host. `host`: a program on the host.
                                              `outside`: any other interface."
                                          name:
                                            anyOf: [{type: string}, {type: "null"}]
                                            description: The name of the container, of the other host, or of the interface.
                                        required: [kind, name]
                                      exit:
                                        anyOf:
                                          - type: object
                                            properties:
                                              kind:
                                                enum: [container, egress, mesh, host, outside]
                                                type: string
                                                description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                  `mesh`: the path from or to another host. `host`: a program on the
                                                  host. `outside`: any other interface."
                                              name:
                                                anyOf: [{type: string}, {type: "null"}]
                                                description: The name of the container, of the other host, or of the interface.
                                            required: [kind, name]
                                          - {type: "null"}
                                        description: Null if the packet was stopped before it was routed.
                                      source: {type: string, description: The source address with which the packet entered this host.}
                                      destination: {type: string, description: The destination address after this host's translation.}
                                      port: {anyOf: [{type: integer}, {type: "null"}]}
                                    required: [host, entry, exit, source, destination, port]
                                  description: The hosts that the packet passes through. docker-proxy adds a second hop on its host.
                                policies:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      direction: {enum: [egress, ingress], type: string}
                                      pod:
                                        type: string
                                        description: The container or pod that the policies select, as `namespace/name`.
                                      allowed: {type: boolean}
                                      policies:
                                        type: array
                                        items: {type: string}
                                        description: The policy that contains the deciding rule or, if there is none, the policies that isolate the pod.
                                      rule:
                                        anyOf: [{type: string}, {type: "null"}]
                                        description: The deciding rule, as `namespace/name egress 1`. Null if no rule matches.
                                      sentence:
                                        type: string
                                        description: The policies and rules that apply at this end, in evaluation order.
                                    required: [direction, pod, allowed, policies, rule, sentence]
                                  description: The verdict at each end that a policy selects.
                                notes:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      reason:
                                        enum:
                                          [
                                            policy_egress,
                                            policy_ingress,
                                            egress_label,
                                            labels_unknown,
                                            spoofed,
                                            forged_source,
                                            isolated,
                                            not_exposed,
                                            no_gateway,
                                            private_client,
                                            local_only,
                                            loop,
                                            confined,
                                            no_route,
                                            no_return_route,
                                            no_address,
                                            no_receiver
                                          ]
                                        type: string
                                        description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                          `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                          `labels_unknown`: the container is cut off until its labels are known.
                                          `spoofed`: a container used a source address or a role that it was not
                                          assigned. `forged_source`: its source address is not valid for that interface
                                          or program. `isolated`: the source and destination are on separate networks.
                                          `not_exposed`: traffic between the mesh and a host or its other networks
                                          requires weave expose or a route. `no_gateway`: no announced route allows it,
                                          or a published port or a service has no container. `private_client`: a client
                                          of a published port has a private address and needs --masquerade, or has no
                                          return route through the interface it arrived on. `local_only`: its protocol
                                          or address must stay on one host or link. `loop`: it would loop, or send a
                                          tunnel through itself. `confined`: an admin has confined a host to other
                                          networks or routes. `no_route`: the sender or its host has no route to the
                                          destination. `no_return_route`: the client's packets arrive, but the replies
                                          are lost. The server is not protected. `no_address`: the sender has no address
                                          in the destination's IP family. `no_receiver`: no container or host has the
                                          destination address."
                                      host:
                                        type: object
                                        properties: {id: {type: string}, name: {type: string}}
                                        required: [id, name]
                                        description: The host that blocks the packet.
                                      sentence: {type: string}
                                      remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                    required: [reason, host, sentence, remedy]
                                  description: Why the packet probably does not reach the intended server even though nothing drops it, for example
                                    because the sender does not use a route.
                              required: [verdict, reason, host, sentence, remedy, dialled, server, client, translatedBy, hops, policies, notes]
                            - type: object
                              properties:
                                verdict: {const: unknown}
                                reason:
                                  enum: [host_facts, enforcement, cluster_policies, lan_port]
                                  type: string
                                  description: "`host_facts`: it depends on information that a host has not reported. `enforcement`: a host should deny
                                    it, but is not known to enforce the rules. `cluster_policies`: it depends on a
                                    Kubernetes cluster whose policies or Services are unknown to this host. `lan_port`:
                                    one end may be a device behind a LAN port, and such devices are not listed in any
                                    record."
                                host:
                                  type: object
                                  properties: {id: {type: string}, name: {type: string}}
                                  required: [id, name]
                                  description: The host that the missing information concerns.
                                sentence: {type: string}
                                remedy: {anyOf: [{type: string}, {type: "null"}]}
                                expected:
                                  type: object
                                  properties:
                                    reason:
                                      enum:
                                        [
                                          policy_egress,
                                          policy_ingress,
                                          egress_label,
                                          labels_unknown,
                                          spoofed,
                                          forged_source,
                                          isolated,
                                          not_exposed,
                                          no_gateway,
                                          private_client,
                                          local_only,
                                          loop,
                                          confined,
                                          no_route,
                                          no_return_route,
                                          no_address,
                                          no_receiver
                                        ]
                                      type: string
                                      description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                        `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                        `labels_unknown`: the container is cut off until its labels are known.
                                        `spoofed`: a container used a source address or a role that it was not assigned.
                                        `forged_source`: its source address is not valid for that interface or program.
                                        `isolated`: the source and destination are on separate networks. `not_exposed`:
                                        traffic between the mesh and a host or its other networks requires weave expose
                                        or a route. `no_gateway`: no announced route allows it, or a published port or a
                                        service has no container. `private_client`: a client of a published port has a
                                        private address and needs --masquerade, or has no return route through the
                                        interface it arrived on. `local_only`: its protocol or address must stay on one
                                        host or link. `loop`: it would loop, or send a tunnel through itself.
                                        `confined`: an admin has confined a host to other networks or routes.
                                        `no_route`: the sender or its host has no route to the destination.
                                        `no_return_route`: the client's packets arrive, but the replies are lost. The
                                        server is not protected. `no_address`: the sender has no address in the
                                        destination's IP family. `no_receiver`: no container or host has the destination
                                        address."
                                    host:
                                      type: object
                                      properties: {id: {type: string}, name: {type: string}}
                                      required: [id, name]
                                      description: The host that blocks the packet.
                                    sentence: {type: string}
                                    remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                  required: [reason, host, sentence, remedy]
                                  description: "For `enforcement`: the denial that the host should enforce."
                                dialled:
                                  type: object
                                  properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                  required: [address, port]
                                  description: The destination before NAT.
                                server:
                                  type: object
                                  properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                  required: [address, port]
                                  description: The destination after NAT, as far as the packet got.
                                client: {type: string, description: "The source address after NAT, as far as the packet got."}
                                translatedBy:
                                  type: array
                                  items: {enum: [service, publish, runtime_port, recorded], type: string}
                                  description: The features that rewrote the destination, in order.
                                hops:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      host:
                                        type: object
                                        properties: {id: {type: string}, name: {type: string}}
                                        required: [id, name]
                                      entry:
                                        type: object
                                        properties:
                                          kind:
                                            enum: [container, egress, mesh, host, outside]
                                            type: string
                                            description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                              `mesh`: the path from or to another host. `host`: a program on the host.
                                              `outside`: any other interface."
                                          name:
                                            anyOf: [{type: string}, {type: "null"}]
                                            description: The name of the container, of the other host, or of the interface.
                                        required: [kind, name]
                                      exit:
                                        anyOf:
                                          - type: object
                                            properties:
                                              kind:
                                                enum: [container, egress, mesh, host, outside]
                                                type: string
                                                description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                  `mesh`: the path from or to another host. `host`: a program on the
                                                  host. `outside`: any other interface."
                                              name:
                                                anyOf: [{type: string}, {type: "null"}]
                                                description: The name of the container, of the other host, or of the interface.
                                            required: [kind, name]
                                          - {type: "null"}
                                        description: Null if the packet was stopped before it was routed.
                                      source: {type: string, description: The source address with which the packet entered this host.}
                                      destination: {type: string, description: The destination address after this host's translation.}
                                      port: {anyOf: [{type: integer}, {type: "null"}]}
                                    required: [host, entry, exit, source, destination, port]
                                  description: The hosts that the packet passes through. docker-proxy adds a second hop on its host.
                                policies:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      direction: {enum: [egress, ingress], type: string}
                                      pod:
                                        type: string
                                        description: The container or pod that the policies select, as `namespace/name`.
                                      allowed: {type: boolean}
                                      policies:
                                        type: array
                                        items: {type: string}
                                        description: The policy that contains the deciding rule or, if there is none, the policies that isolate the pod.
                                      rule:
                                        anyOf: [{type: string}, {type: "null"}]
                                        description: The deciding rule, as `namespace/name egress 1`. Null if no rule matches.
                                      sentence:
                                        type: string
                                        description: The policies and rules that apply at this end, in evaluation order.
                                    required: [direction, pod, allowed, policies, rule, sentence]
                                  description: The verdict at each end that a policy selects.
                                notes:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      reason:
                                        enum:
                                          [
                                            policy_egress,
                                            policy_ingress,
                                            egress_label,
                                            labels_unknown,
                                            spoofed,
                                            forged_source,
                                            isolated,
                                            not_exposed,
                                            no_gateway,
                                            private_client,
                                            local_only,
                                            loop,
                                            confined,
                                            no_route,
                                            no_return_route,
                                            no_address,
                                            no_receiver
                                          ]
                                        type: string
                                        description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                          `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                          `labels_unknown`: the container is cut off until its labels are known.
                                          `spoofed`: a container used a source address or a role that it was not
                                          assigned. `forged_source`: its source address is not valid for that interface
                                          or program. `isolated`: the source and destination are on separate networks.
                                          `not_exposed`: traffic between the mesh and a host or its other networks
                                          requires weave expose or a route. `no_gateway`: no announced route allows it,
                                          or a published port or a service has no container. `private_client`: a client
                                          of a published port has a private address and needs --masquerade, or has no
                                          return route through the interface it arrived on. `local_only`: its protocol
                                          or address must stay on one host or link. `loop`: it would loop, or send a
                                          tunnel through itself. `confined`: an admin has confined a host to other
                                          networks or routes. `no_route`: the sender or its host has no route to the
                                          destination. `no_return_route`: the client's packets arrive, but the replies
                                          are lost. The server is not protected. `no_address`: the sender has no address
                                          in the destination's IP family. `no_receiver`: no container or host has the
                                          destination address."
                                      host:
                                        type: object
                                        properties: {id: {type: string}, name: {type: string}}
                                        required: [id, name]
                                        description: The host that blocks the packet.
                                      sentence: {type: string}
                                      remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                    required: [reason, host, sentence, remedy]
                                  description: Why the packet probably does not reach the intended server even though nothing drops it, for example
                                    because the sender does not use a route.
                              required: [verdict, reason, host, sentence, remedy, dialled, server, client, translatedBy, hops, policies, notes]
                          description: "If the kernel chooses among several servers, this is the most permissive outcome: allowed, then unknown,
                            then denied."
                        alternatives:
                          type: array
                          items:
                            oneOf:
                              - type: object
                                properties:
                                  verdict: {const: allowed}
                                  dialled:
                                    type: object
                                    properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                    required: [address, port]
                                    description: The destination before NAT.
                                  server:
                                    type: object
                                    properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                    required: [address, port]
                                    description: The destination after NAT, as far as the packet got.
                                  client: {type: string, description: "The source address after NAT, as far as the packet got."}
                                  translatedBy:
                                    type: array
                                    items: {enum: [service, publish, runtime_port, recorded], type: string}
                                    description: The features that rewrote the destination, in order.
                                  hops:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        host:
                                          type: object
                                          properties: {id: {type: string}, name: {type: string}}
                                          required: [id, name]
                                        entry:
                                          type: object
                                          properties:
                                            kind:
                                              enum: [container, egress, mesh, host, outside]
                                              type: string
                                              description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                `mesh`: the path from or to another host. `host`: a program on the host.
                                                `outside`: any other interface."
                                            name:
                                              anyOf: [{type: string}, {type: "null"}]
                                              description: The name of the container, of the other host, or of the interface.
                                          required: [kind, name]
                                        exit:
                                          anyOf:
                                            - type: object
                                              properties:
                                                kind:
                                                  enum: [container, egress, mesh, host, outside]
                                                  type: string
                                                  description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                    `mesh`: the path from or to another host. `host`: a program on the
                                                    host. `outside`: any other interface."
                                                name:
                                                  anyOf: [{type: string}, {type: "null"}]
                                                  description: The name of the container, of the other host, or of the interface.
                                              required: [kind, name]
                                            - {type: "null"}
                                          description: Null if the packet was stopped before it was routed.
                                        source: {type: string, description: The source address with which the packet entered this host.}
                                        destination: {type: string, description: The destination address after this host's translation.}
                                        port: {anyOf: [{type: integer}, {type: "null"}]}
                                      required: [host, entry, exit, source, destination, port]
                                    description: The hosts that the packet passes through. docker-proxy adds a second hop on its host.
                                  policies:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        direction: {enum: [egress, ingress], type: string}
                                        pod:
                                          type: string
                                          description: The container or pod that the policies select, as `namespace/name`.
                                        allowed: {type: boolean}
                                        policies:
                                          type: array
                                          items: {type: string}
                                          description: The policy that contains the deciding rule or, if there is none, the policies that isolate the pod.
                                        rule:
                                          anyOf: [{type: string}, {type: "null"}]
                                          description: The deciding rule, as `namespace/name egress 1`. Null if no rule matches.
                                        sentence:
                                          type: string
                                          description: The policies and rules that apply at this end, in evaluation order.
                                      required: [direction, pod, allowed, policies, rule, sentence]
                                    description: The verdict at each end that a policy selects.
                                  notes:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        reason:
                                          enum:
                                            [
                                              policy_egress,
                                              policy_ingress,
                                              egress_label,
                                              labels_unknown,
                                              spoofed,
                                              forged_source,
                                              isolated,
                                              not_exposed,
                                              no_gateway,
                                              private_client,
                                              local_only,
                                              loop,
                                              confined,
                                              no_route,
                                              no_return_route,
                                              no_address,
                                              no_receiver
                                            ]
                                          type: string
                                          description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                            `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                            `labels_unknown`: the container is cut off until its labels are known.
                                            `spoofed`: a container used a source address or a role that it was not
                                            assigned. `forged_source`: its source address is not valid for that
                                            interface or program. `isolated`: the source and destination are on separate
                                            networks. `not_exposed`: traffic between the mesh and a host or its other
                                            networks requires weave expose or a route. `no_gateway`: no announced route
                                            allows it, or a published port or a service has no container.
                                            `private_client`: a client of a published port has a private address and
                                            needs --masquerade, or has no return route through the interface it arrived
                                            on. `local_only`: its protocol or address must stay on one host or link.
                                            `loop`: it would loop, or send a tunnel through itself. `confined`: an admin
                                            has confined a host to other networks or routes. `no_route`: the sender or
                                            its host has no route to the destination. `no_return_route`: the client's
                                            packets arrive, but the replies are lost. The server is not protected.
                                            `no_address`: the sender has no address in the destination's IP family.
                                            `no_receiver`: no container or host has the destination address."
                                        host:
                                          type: object
                                          properties: {id: {type: string}, name: {type: string}}
                                          required: [id, name]
                                          description: The host that blocks the packet.
                                        sentence: {type: string}
                                        remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                      required: [reason, host, sentence, remedy]
                                    description: Why the packet probably does not reach the intended server even though nothing drops it, for example
                                      because the sender does not use a route.
                                required: [verdict, dialled, server, client, translatedBy, hops, policies, notes]
                              - type: object
                                properties:
                                  verdict: {const: denied}
                                  reason:
                                    enum:
                                      [
                                        policy_egress,
                                        policy_ingress,
                                        egress_label,
                                        labels_unknown,
                                        spoofed,
                                        forged_source,
                                        isolated,
                                        not_exposed,
                                        no_gateway,
                                        private_client,
                                        local_only,
                                        loop,
                                        confined,
                                        no_route,
                                        no_return_route,
                                        no_address,
                                        no_receiver
                                      ]
                                    type: string
                                    description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                      `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                      `labels_unknown`: the container is cut off until its labels are known. `spoofed`:
                                      a container used a source address or a role that it was not assigned.
                                      `forged_source`: its source address is not valid for that interface or program.
                                      `isolated`: the source and destination are on separate networks. `not_exposed`:
                                      traffic between the mesh and a host or its other networks requires weave expose or
                                      a route. `no_gateway`: no announced route allows it, or a published port or a
                                      service has no container. `private_client`: a client of a published port has a
                                      private address and needs --masquerade, or has no return route through the
                                      interface it arrived on. `local_only`: its protocol or address must stay on one
                                      host or link. `loop`: it would loop, or send a tunnel through itself. `confined`:
                                      an admin has confined a host to other networks or routes. `no_route`: the sender
                                      or its host has no route to the destination. `no_return_route`: the client's
                                      packets arrive, but the replies are lost. The server is not protected.
                                      `no_address`: the sender has no address in the destination's IP family.
                                      `no_receiver`: no container or host has the destination address."
                                  host:
                                    type: object
                                    properties: {id: {type: string}, name: {type: string}}
                                    required: [id, name]
                                    description: The host that blocks the packet.
                                  sentence: {type: string}
                                  remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                  dialled:
                                    type: object
                                    properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                    required: [address, port]
                                    description: The destination before NAT.
                                  server:
                                    type: object
                                    properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                    required: [address, port]
                                    description: The destination after NAT, as far as the packet got.
                                  client: {type: string, description: "The source address after NAT, as far as the packet got."}
                                  translatedBy:
                                    type: array
                                    items: {enum: [service, publish, runtime_port, recorded], type: string}
                                    description: The features that rewrote the destination, in order.
                                  hops:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        host:
                                          type: object
                                          properties: {id: {type: string}, name: {type: string}}
                                          required: [id, name]
                                        entry:
                                          type: object
                                          properties:
                                            kind:
                                              enum: [container, egress, mesh, host, outside]
                                              type: string
                                              description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                `mesh`: the path from or to another host. `host`: a program on the host.
                                                `outside`: any other interface."
                                            name:
                                              anyOf: [{type: string}, {type: "null"}]
                                              description: The name of the container, of the other host, or of the interface.
                                          required: [kind, name]
                                        exit:
                                          anyOf:
                                            - type: object
                                              properties:
                                                kind:
                                                  enum: [container, egress, mesh, host, outside]
                                                  type: string
                                                  description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                    `mesh`: the path from or to another host. `host`: a program on the
                                                    host. `outside`: any other interface."
                                                name:
                                                  anyOf: [{type: string}, {type: "null"}]
                                                  description: The name of the container, of the other host, or of the interface.
                                              required: [kind, name]
                                            - {type: "null"}
                                          description: Null if the packet was stopped before it was routed.
                                        source: {type: string, description: The source address with which the packet entered this host.}
                                        destination: {type: string, description: The destination address after this host's translation.}
                                        port: {anyOf: [{type: integer}, {type: "null"}]}
                                      required: [host, entry, exit, source, destination, port]
                                    description: The hosts that the packet passes through. docker-proxy adds a second hop on its host.
                                  policies:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        direction: {enum: [egress, ingress], type: string}
                                        pod:
                                          type: string
                                          description: The container or pod that the policies select, as `namespace/name`.
                                        allowed: {type: boolean}
                                        policies:
                                          type: array
                                          items: {type: string}
                                          description: The policy that contains the deciding rule or, if there is none, the policies that isolate the pod.
                                        rule:
                                          anyOf: [{type: string}, {type: "null"}]
                                          description: The deciding rule, as `namespace/name egress 1`. Null if no rule matches.
                                        sentence:
                                          type: string
                                          description: The policies and rules that apply at this end, in evaluation order.
                                      required: [direction, pod, allowed, policies, rule, sentence]
                                    description: The verdict at each end that a policy selects.
                                  notes:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        reason:
                                          enum:
                                            [
                                              policy_egress,
                                              policy_ingress,
                                              egress_label,
                                              labels_unknown,
                                              spoofed,
                                              forged_source,
                                              isolated,
                                              not_exposed,
                                              no_gateway,
                                              private_client,
                                              local_only,
                                              loop,
                                              confined,
                                              no_route,
                                              no_return_route,
                                              no_address,
                                              no_receiver
                                            ]
                                          type: string
                                          description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                            `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                            `labels_unknown`: the container is cut off until its labels are known.
                                            `spoofed`: a container used a source address or a role that it was not
                                            assigned. `forged_source`: its source address is not valid for that
                                            interface or program. `isolated`: the source and destination are on separate
                                            networks. `not_exposed`: traffic between the mesh and a host or its other
                                            networks requires weave expose or a route. `no_gateway`: no announced route
                                            allows it, or a published port or a service has no container.
                                            `private_client`: a client of a published port has a private address and
                                            needs --masquerade, or has no return route through the interface it arrived
                                            on. `local_only`: its protocol or address must stay on one host or link.
                                            `loop`: it would loop, or send a tunnel through itself. `confined`: an admin
                                            has confined a host to other networks or routes. `no_route`: the sender or
                                            its host has no route to the destination. `no_return_route`: the client's
                                            packets arrive, but the replies are lost. The server is not protected.
                                            `no_address`: the sender has no address in the destination's IP family.
                                            `no_receiver`: no container or host has the destination address."
                                        host:
                                          type: object
                                          properties: {id: {type: string}, name: {type: string}}
                                          required: [id, name]
                                          description: The host that blocks the packet.
                                        sentence: {type: string}
                                        remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                      required: [reason, host, sentence, remedy]
                                    description: Why the packet probably does not reach the intended server even though nothing drops it, for example
                                      because the sender does not use a route.
                                required: [verdict, reason, host, sentence, remedy, dialled, server, client, translatedBy, hops, policies, notes]
                              - type: object
                                properties:
                                  verdict: {const: unknown}
                                  reason:
                                    enum: [host_facts, enforcement, cluster_policies, lan_port]
                                    type: string
                                    description: "`host_facts`: it depends on information that a host has not reported. `enforcement`: a host should deny
                                      it, but is not known to enforce the rules. `cluster_policies`: it depends on a
                                      Kubernetes cluster whose policies or Services are unknown to this host.
                                      `lan_port`: one end may be a device behind a LAN port, and such devices are not
                                      listed in any record."
                                  host:
                                    type: object
                                    properties: {id: {type: string}, name: {type: string}}
                                    required: [id, name]
                                    description: The host that the missing information concerns.
                                  sentence: {type: string}
                                  remedy: {anyOf: [{type: string}, {type: "null"}]}
                                  expected:
                                    type: object
                                    properties:
                                      reason:
                                        enum:
                                          [
                                            policy_egress,
                                            policy_ingress,
                                            egress_label,
                                            labels_unknown,
                                            spoofed,
                                            forged_source,
                                            isolated,
                                            not_exposed,
                                            no_gateway,
                                            private_client,
                                            local_only,
                                            loop,
                                            confined,
                                            no_route,
                                            no_return_route,
                                            no_address,
                                            no_receiver
                                          ]
                                        type: string
                                        description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                          `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                          `labels_unknown`: the container is cut off until its labels are known.
                                          `spoofed`: a container used a source address or a role that it was not
                                          assigned. `forged_source`: its source address is not valid for that interface
                                          or program. `isolated`: the source and destination are on separate networks.
                                          `not_exposed`: traffic between the mesh and a host or its other networks
                                          requires weave expose or a route. `no_gateway`: no announced route allows it,
                                          or a published port or a service has no container. `private_client`: a client
                                          of a published port has a private address and needs --masquerade, or has no
                                          return route through the interface it arrived on. `local_only`: its protocol
                                          or address must stay on one host or link. `loop`: it would loop, or send a
                                          tunnel through itself. `confined`: an admin has confined a host to other
                                          networks or routes. `no_route`: the sender or its host has no route to the
                                          destination. `no_return_route`: the client's packets arrive, but the replies
                                          are lost. The server is not protected. `no_address`: the sender has no address
                                          in the destination's IP family. `no_receiver`: no container or host has the
                                          destination address."
                                      host:
                                        type: object
                                        properties: {id: {type: string}, name: {type: string}}
                                        required: [id, name]
                                        description: The host that blocks the packet.
                                      sentence: {type: string}
                                      remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                    required: [reason, host, sentence, remedy]
                                    description: "For `enforcement`: the denial that the host should enforce."
                                  dialled:
                                    type: object
                                    properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                    required: [address, port]
                                    description: The destination before NAT.
                                  server:
                                    type: object
                                    properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                    required: [address, port]
                                    description: The destination after NAT, as far as the packet got.
                                  client: {type: string, description: "The source address after NAT, as far as the packet got."}
                                  translatedBy:
                                    type: array
                                    items: {enum: [service, publish, runtime_port, recorded], type: string}
                                    description: The features that rewrote the destination, in order.
                                  hops:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        host:
                                          type: object
                                          properties: {id: {type: string}, name: {type: string}}
                                          required: [id, name]
                                        entry:
                                          type: object
                                          properties:
                                            kind:
                                              enum: [container, egress, mesh, host, outside]
                                              type: string
                                              description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                `mesh`: the path from or to another host. `host`: a program on the host.
                                                `outside`: any other interface."
                                            name:
                                              anyOf: [{type: string}, {type: "null"}]
                                              description: The name of the container, of the other host, or of the interface.
                                          required: [kind, name]
                                        exit:
                                          anyOf:
                                            - type: object
                                              properties:
                                                kind:
                                                  enum: [container, egress, mesh, host, outside]
                                                  type: string
                                                  description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                    `mesh`: the path from or to another host. `host`: a program on the
                                                    host. `outside`: any other interface."
                                                name:
                                                  anyOf: [{type: string}, {type: "null"}]
                                                  description: The name of the container, of the other host, or of the interface.
                                              required: [kind, name]
                                            - {type: "null"}
                                          description: Null if the packet was stopped before it was routed.
                                        source: {type: string, description: The source address with which the packet entered this host.}
                                        destination: {type: string, description: The destination address after this host's translation.}
                                        port: {anyOf: [{type: integer}, {type: "null"}]}
                                      required: [host, entry, exit, source, destination, port]
                                    description: The hosts that the packet passes through. docker-proxy adds a second hop on its host.
                                  policies:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        direction: {enum: [egress, ingress], type: string}
                                        pod:
                                          type: string
                                          description: The container or pod that the policies select, as `namespace/name`.
                                        allowed: {type: boolean}
                                        policies:
                                          type: array
                                          items: {type: string}
                                          description: The policy that contains the deciding rule or, if there is none, the policies that isolate the pod.
                                        rule:
                                          anyOf: [{type: string}, {type: "null"}]
                                          description: The deciding rule, as `namespace/name egress 1`. Null if no rule matches.
                                        sentence:
                                          type: string
                                          description: The policies and rules that apply at this end, in evaluation order.
                                      required: [direction, pod, allowed, policies, rule, sentence]
                                    description: The verdict at each end that a policy selects.
                                  notes:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        reason:
                                          enum:
                                            [
                                              policy_egress,
                                              policy_ingress,
                                              egress_label,
                                              labels_unknown,
                                              spoofed,
                                              forged_source,
                                              isolated,
                                              not_exposed,
                                              no_gateway,
                                              private_client,
                                              local_only,
                                              loop,
                                              confined,
                                              no_route,
                                              no_return_route,
                                              no_address,
                                              no_receiver
                                            ]
                                          type: string
                                          description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                            `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                            `labels_unknown`: the container is cut off until its labels are known.
                                            `spoofed`: a container used a source address or a role that it was not
                                            assigned. `forged_source`: its source address is not valid for that
                                            interface or program. `isolated`: the source and destination are on separate
                                            networks. `not_exposed`: traffic between the mesh and a host or its other
                                            networks requires weave expose or a route. `no_gateway`: no announced route
                                            allows it, or a published port or a service has no container.
                                            `private_client`: a client of a published port has a private address and
                                            needs --masquerade, or has no return route through the interface it arrived
                                            on. `local_only`: its protocol or address must stay on one host or link.
                                            `loop`: it would loop, or send a tunnel through itself. `confined`: an admin
                                            has confined a host to other networks or routes. `no_route`: the sender or
                                            its host has no route to the destination. `no_return_route`: the client's
                                            packets arrive, but the replies are lost. The server is not protected.
                                            `no_address`: the sender has no address in the destination's IP family.
                                            `no_receiver`: no container or host has the destination address."
                                        host:
                                          type: object
                                          properties: {id: {type: string}, name: {type: string}}
                                          required: [id, name]
                                          description: The host that blocks the packet.
                                        sentence: {type: string}
                                        remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                      required: [reason, host, sentence, remedy]
                                    description: Why the packet probably does not reach the intended server even though nothing drops it, for example
                                      because the sender does not use a route.
                                required: [verdict, reason, host, sentence, remedy, dialled, server, client, translatedBy, hops, policies, notes]
                          description: The outcomes for the other servers, such as the replicas of a service.
                      required: [outcome, alternatives]
                    description: One result for each connection, in the same order.
                required: [decisions]
        default:
          description: Failure, PEER_UNKNOWN, PEER_AMBIGUOUS, CONTAINER_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/decisions/ports:
    post:
      summary: Evaluate all protocols and ports between two endpoints
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                from:
                  oneOf:
                    - type: object
                      properties: {kind: {const: container}, address: {type: string, minLength: 1, maxLength: 4096}}
                      required: [kind, address]
                    - type: object
                      properties: {kind: {const: address}, address: {type: string, minLength: 1, maxLength: 4096}}
                      required: [kind, address]
                    - type: object
                      properties:
                        kind: {const: host}
                        host:
                          type: string
                          minLength: 1
                          maxLength: 4096
                          description: The host on which the program runs.
                      required: [kind, host]
                    - type: object
                      properties:
                        kind: {const: outside}
                        address: {type: string, minLength: 1, maxLength: 4096}
                        host:
                          type: string
                          minLength: 1
                          maxLength: 4096
                          description: The host at which its packets arrive.
                        interface:
                          type: string
                          minLength: 1
                          maxLength: 4096
                          description: The interface on which they arrive. Defaults to the interface of the return route.
                      required: [kind, address, host]
                to: {type: string, minLength: 1, maxLength: 4096}
                source: {type: string, minLength: 1, maxLength: 4096}
              required: [from, to]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  ranges:
                    type: array
                    items:
                      type: object
                      properties:
                        protocol:
                          enum: [tcp, udp, sctp, icmp, other]
                          type: string
                          description: "`icmp` is an echo request of either IP family. `other` is any other protocol without ports, such as GRE."
                        firstPort: {anyOf: [{type: integer}, {type: "null"}], description: Null for a protocol without ports.}
                        lastPort:
                          anyOf: [{type: integer}, {type: "null"}]
                          description: The last port of the range, inclusive.
                        outcome:
                          oneOf:
                            - type: object
                              properties:
                                verdict: {const: allowed}
                                dialled:
                                  type: object
                                  properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                  required: [address, port]
                                  description: The destination before NAT.
                                server:
                                  type: object
                                  properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                  required: [address, port]
                                  description: The destination after NAT, as far as the packet got.
                                client: {type: string, description: "The source address after NAT, as far as the packet got."}
                                translatedBy:
                                  type: array
                                  items: {enum: [service, publish, runtime_port, recorded], type: string}
                                  description: The features that rewrote the destination, in order.
                                hops:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      host:
                                        type: object
                                        properties: {id: {type: string}, name: {type: string}}
                                        required: [id, name]
                                      entry:
                                        type: object
                                        properties:
                                          kind:
                                            enum: [container, egress, mesh, host, outside]
                                            type: string
                                            description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                              `mesh`: the path from or to another host. `host`: a program on the host.
                                              `outside`: any other interface."
                                          name:
                                            anyOf: [{type: string}, {type: "null"}]
                                            description: The name of the container, of the other host, or of the interface.
                                        required: [kind, name]
                                      exit:
                                        anyOf:
                                          - type: object
                                            properties:
                                              kind:
                                                enum: [container, egress, mesh, host, outside]
                                                type: string
                                                description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                  `mesh`: the path from or to another host. `host`: a program on the
                                                  host. `outside`: any other interface."
                                              name:
                                                anyOf: [{type: string}, {type: "null"}]
                                                description: The name of the container, of the other host, or of the interface.
                                            required: [kind, name]
                                          - {type: "null"}
                                        description: Null if the packet was stopped before it was routed.
                                      source: {type: string, description: The source address with which the packet entered this host.}
                                      destination: {type: string, description: The destination address after this host's translation.}
                                      port: {anyOf: [{type: integer}, {type: "null"}]}
                                    required: [host, entry, exit, source, destination, port]
                                  description: The hosts that the packet passes through. docker-proxy adds a second hop on its host.
                                policies:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      direction: {enum: [egress, ingress], type: string}
                                      pod:
                                        type: string
                                        description: The container or pod that the policies select, as `namespace/name`.
                                      allowed: {type: boolean}
                                      policies:
                                        type: array
                                        items: {type: string}
                                        description: The policy that contains the deciding rule or, if there is none, the policies that isolate the pod.
                                      rule:
                                        anyOf: [{type: string}, {type: "null"}]
                                        description: The deciding rule, as `namespace/name egress 1`. Null if no rule matches.
                                      sentence:
                                        type: string
                                        description: The policies and rules that apply at this end, in evaluation order.
                                    required: [direction, pod, allowed, policies, rule, sentence]
                                  description: The verdict at each end that a policy selects.
                                notes:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      reason:
                                        enum:
                                          [
                                            policy_egress,
                                            policy_ingress,
                                            egress_label,
                                            labels_unknown,
                                            spoofed,
                                            forged_source,
                                            isolated,
                                            not_exposed,
                                            no_gateway,
                                            private_client,
                                            local_only,
                                            loop,
                                            confined,
                                            no_route,
                                            no_return_route,
                                            no_address,
                                            no_receiver
                                          ]
                                        type: string
                                        description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                          `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                          `labels_unknown`: the container is cut off until its labels are known.
                                          `spoofed`: a container used a source address or a role that it was not
                                          assigned. `forged_source`: its source address is not valid for that interface
                                          or program. `isolated`: the source and destination are on separate networks.
                                          `not_exposed`: traffic between the mesh and a host or its other networks
                                          requires weave expose or a route. `no_gateway`: no announced route allows it,
                                          or a published port or a service has no container. `private_client`: a client
                                          of a published port has a private address and needs --masquerade, or has no
                                          return route through the interface it arrived on. `local_only`: its protocol
                                          or address must stay on one host or link. `loop`: it would loop, or send a
                                          tunnel through itself. `confined`: an admin has confined a host to other
                                          networks or routes. `no_route`: the sender or its host has no route to the
                                          destination. `no_return_route`: the client's packets arrive, but the replies
                                          are lost. The server is not protected. `no_address`: the sender has no address
                                          in the destination's IP family. `no_receiver`: no container or host has the
                                          destination address."
                                      host:
                                        type: object
                                        properties: {id: {type: string}, name: {type: string}}
                                        required: [id, name]
                                        description: The host that blocks the packet.
                                      sentence: {type: string}
                                      remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                    required: [reason, host, sentence, remedy]
                                  description: Why the packet probably does not reach the intended server even though nothing drops it, for example
                                    because the sender does not use a route.
                              required: [verdict, dialled, server, client, translatedBy, hops, policies, notes]
                            - type: object
                              properties:
                                verdict: {const: denied}
                                reason:
                                  enum:
                                    [
                                      policy_egress,
                                      policy_ingress,
                                      egress_label,
                                      labels_unknown,
                                      spoofed,
                                      forged_source,
                                      isolated,
                                      not_exposed,
                                      no_gateway,
                                      private_client,
                                      local_only,
                                      loop,
                                      confined,
                                      no_route,
                                      no_return_route,
                                      no_address,
                                      no_receiver
                                    ]
                                  type: string
                                  description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                    `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                    `labels_unknown`: the container is cut off until its labels are known. `spoofed`: a
                                    container used a source address or a role that it was not assigned. `forged_source`:
                                    its source address is not valid for that interface or program. `isolated`: the
                                    source and destination are on separate networks. `not_exposed`: traffic between the
                                    mesh and a host or its other networks requires weave expose or a route.
                                    `no_gateway`: no announced route allows it, or a published port or a service has no
                                    container. `private_client`: a client of a published port has a private address and
                                    needs --masquerade, or has no return route through the interface it arrived on.
                                    `local_only`: its protocol or address must stay on one host or link. `loop`: it
                                    would loop, or send a tunnel through itself. `confined`: an admin has confined a
                                    host to other networks or routes. `no_route`: the sender or its host has no route to
                                    the destination. `no_return_route`: the client's packets arrive, but the replies are
                                    lost. The server is not protected. `no_address`: the sender has no address in the
                                    destination's IP family. `no_receiver`: no container or host has the destination
                                    address."
                                host:
                                  type: object
                                  properties: {id: {type: string}, name: {type: string}}
                                  required: [id, name]
                                  description: The host that blocks the packet.
                                sentence: {type: string}
                                remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                dialled:
                                  type: object
                                  properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                  required: [address, port]
                                  description: The destination before NAT.
                                server:
                                  type: object
                                  properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                  required: [address, port]
                                  description: The destination after NAT, as far as the packet got.
                                client: {type: string, description: "The source address after NAT, as far as the packet got."}
                                translatedBy:
                                  type: array
                                  items: {enum: [service, publish, runtime_port, recorded], type: string}
                                  description: The features that rewrote the destination, in order.
                                hops:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      host:
                                        type: object
                                        properties: {id: {type: string}, name: {type: string}}
                                        required: [id, name]
                                      entry:
                                        type: object
                                        properties:
                                          kind:
                                            enum: [container, egress, mesh, host, outside]
                                            type: string
                                            description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                              `mesh`: the path from or to another host. `host`: a program on the host.
                                              `outside`: any other interface."
                                          name:
                                            anyOf: [{type: string}, {type: "null"}]
                                            description: The name of the container, of the other host, or of the interface.
                                        required: [kind, name]
                                      exit:
                                        anyOf:
                                          - type: object
                                            properties:
                                              kind:
                                                enum: [container, egress, mesh, host, outside]
                                                type: string
                                                description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                  `mesh`: the path from or to another host. `host`: a program on the
                                                  host. `outside`: any other interface."
                                              name:
                                                anyOf: [{type: string}, {type: "null"}]
                                                description: The name of the container, of the other host, or of the interface.
                                            required: [kind, name]
                                          - {type: "null"}
                                        description: Null if the packet was stopped before it was routed.
                                      source: {type: string, description: The source address with which the packet entered this host.}
                                      destination: {type: string, description: The destination address after this host's translation.}
                                      port: {anyOf: [{type: integer}, {type: "null"}]}
                                    required: [host, entry, exit, source, destination, port]
                                  description: The hosts that the packet passes through. docker-proxy adds a second hop on its host.
                                policies:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      direction: {enum: [egress, ingress], type: string}
                                      pod:
                                        type: string
                                        description: The container or pod that the policies select, as `namespace/name`.
                                      allowed: {type: boolean}
                                      policies:
                                        type: array
                                        items: {type: string}
                                        description: The policy that contains the deciding rule or, if there is none, the policies that isolate the pod.
                                      rule:
                                        anyOf: [{type: string}, {type: "null"}]
                                        description: The deciding rule, as `namespace/name egress 1`. Null if no rule matches.
                                      sentence:
                                        type: string
                                        description: The policies and rules that apply at this end, in evaluation order.
                                    required: [direction, pod, allowed, policies, rule, sentence]
                                  description: The verdict at each end that a policy selects.
                                notes:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      reason:
                                        enum:
                                          [
                                            policy_egress,
                                            policy_ingress,
                                            egress_label,
                                            labels_unknown,
                                            spoofed,
                                            forged_source,
                                            isolated,
                                            not_exposed,
                                            no_gateway,
                                            private_client,
                                            local_only,
                                            loop,
                                            confined,
                                            no_route,
                                            no_return_route,
                                            no_address,
                                            no_receiver
                                          ]
                                        type: string
                                        description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                          `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                          `labels_unknown`: the container is cut off until its labels are known.
                                          `spoofed`: a container used a source address or a role that it was not
                                          assigned. `forged_source`: its source address is not valid for that interface
                                          or program. `isolated`: the source and destination are on separate networks.
                                          `not_exposed`: traffic between the mesh and a host or its other networks
                                          requires weave expose or a route. `no_gateway`: no announced route allows it,
                                          or a published port or a service has no container. `private_client`: a client
                                          of a published port has a private address and needs --masquerade, or has no
                                          return route through the interface it arrived on. `local_only`: its protocol
                                          or address must stay on one host or link. `loop`: it would loop, or send a
                                          tunnel through itself. `confined`: an admin has confined a host to other
                                          networks or routes. `no_route`: the sender or its host has no route to the
                                          destination. `no_return_route`: the client's packets arrive, but the replies
                                          are lost. The server is not protected. `no_address`: the sender has no address
                                          in the destination's IP family. `no_receiver`: no container or host has the
                                          destination address."
                                      host:
                                        type: object
                                        properties: {id: {type: string}, name: {type: string}}
                                        required: [id, name]
                                        description: The host that blocks the packet.
                                      sentence: {type: string}
                                      remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                    required: [reason, host, sentence, remedy]
                                  description: Why the packet probably does not reach the intended server even though nothing drops it, for example
                                    because the sender does not use a route.
                              required: [verdict, reason, host, sentence, remedy, dialled, server, client, translatedBy, hops, policies, notes]
                            - type: object
                              properties:
                                verdict: {const: unknown}
                                reason:
                                  enum: [host_facts, enforcement, cluster_policies, lan_port]
                                  type: string
                                  description: "`host_facts`: it depends on information that a host has not reported. `enforcement`: a host should deny
                                    it, but is not known to enforce the rules. `cluster_policies`: it depends on a
                                    Kubernetes cluster whose policies or Services are unknown to this host. `lan_port`:
                                    one end may be a device behind a LAN port, and such devices are not listed in any
                                    record."
                                host:
                                  type: object
                                  properties: {id: {type: string}, name: {type: string}}
                                  required: [id, name]
                                  description: The host that the missing information concerns.
                                sentence: {type: string}
                                remedy: {anyOf: [{type: string}, {type: "null"}]}
                                expected:
                                  type: object
                                  properties:
                                    reason:
                                      enum:
                                        [
                                          policy_egress,
                                          policy_ingress,
                                          egress_label,
                                          labels_unknown,
                                          spoofed,
                                          forged_source,
                                          isolated,
                                          not_exposed,
                                          no_gateway,
                                          private_client,
                                          local_only,
                                          loop,
                                          confined,
                                          no_route,
                                          no_return_route,
                                          no_address,
                                          no_receiver
                                        ]
                                      type: string
                                      description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                        `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                        `labels_unknown`: the container is cut off until its labels are known.
                                        `spoofed`: a container used a source address or a role that it was not assigned.
                                        `forged_source`: its source address is not valid for that interface or program.
                                        `isolated`: the source and destination are on separate networks. `not_exposed`:
                                        traffic between the mesh and a host or its other networks requires weave expose
                                        or a route. `no_gateway`: no announced route allows it, or a published port or a
                                        service has no container. `private_client`: a client of a published port has a
                                        private address and needs --masquerade, or has no return route through the
                                        interface it arrived on. `local_only`: its protocol or address must stay on one
                                        host or link. `loop`: it would loop, or send a tunnel through itself.
                                        `confined`: an admin has confined a host to other networks or routes.
                                        `no_route`: the sender or its host has no route to the destination.
                                        `no_return_route`: the client's packets arrive, but the replies are lost. The
                                        server is not protected. `no_address`: the sender has no address in the
                                        destination's IP family. `no_receiver`: no container or host has the destination
                                        address."
                                    host:
                                      type: object
                                      properties: {id: {type: string}, name: {type: string}}
                                      required: [id, name]
                                      description: The host that blocks the packet.
                                    sentence: {type: string}
                                    remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                  required: [reason, host, sentence, remedy]
                                  description: "For `enforcement`: the denial that the host should enforce."
                                dialled:
                                  type: object
                                  properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                  required: [address, port]
                                  description: The destination before NAT.
                                server:
                                  type: object
                                  properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                  required: [address, port]
                                  description: The destination after NAT, as far as the packet got.
                                client: {type: string, description: "The source address after NAT, as far as the packet got."}
                                translatedBy:
                                  type: array
                                  items: {enum: [service, publish, runtime_port, recorded], type: string}
                                  description: The features that rewrote the destination, in order.
                                hops:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      host:
                                        type: object
                                        properties: {id: {type: string}, name: {type: string}}
                                        required: [id, name]
                                      entry:
                                        type: object
                                        properties:
                                          kind:
                                            enum: [container, egress, mesh, host, outside]
                                            type: string
                                            description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                              `mesh`: the path from or to another host. `host`: a program on the host.
                                              `outside`: any other interface."
                                          name:
                                            anyOf: [{type: string}, {type: "null"}]
                                            description: The name of the container, of the other host, or of the interface.
                                        required: [kind, name]
                                      exit:
                                        anyOf:
                                          - type: object
                                            properties:
                                              kind:
                                                enum: [container, egress, mesh, host, outside]
                                                type: string
                                                description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                  `mesh`: the path from or to another host. `host`: a program on the
                                                  host. `outside`: any other interface."
                                              name:
                                                anyOf: [{type: string}, {type: "null"}]
                                                description: The name of the container, of the other host, or of the interface.
                                            required: [kind, name]
                                          - {type: "null"}
                                        description: Null if the packet was stopped before it was routed.
                                      source: {type: string, description: The source address with which the packet entered this host.}
                                      destination: {type: string, description: The destination address after this host's translation.}
                                      port: {anyOf: [{type: integer}, {type: "null"}]}
                                    required: [host, entry, exit, source, destination, port]
                                  description: The hosts that the packet passes through. docker-proxy adds a second hop on its host.
                                policies:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      direction: {enum: [egress, ingress], type: string}
                                      pod:
                                        type: string
                                        description: The container or pod that the policies select, as `namespace/name`.
                                      allowed: {type: boolean}
                                      policies:
                                        type: array
                                        items: {type: string}
                                        description: The policy that contains the deciding rule or, if there is none, the policies that isolate the pod.
                                      rule:
                                        anyOf: [{type: string}, {type: "null"}]
                                        description: The deciding rule, as `namespace/name egress 1`. Null if no rule matches.
                                      sentence:
                                        type: string
                                        description: The policies and rules that apply at this end, in evaluation order.
                                    required: [direction, pod, allowed, policies, rule, sentence]
                                  description: The verdict at each end that a policy selects.
                                notes:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      reason:
                                        enum:
                                          [
                                            policy_egress,
                                            policy_ingress,
                                            egress_label,
                                            labels_unknown,
                                            spoofed,
                                            forged_source,
                                            isolated,
                                            not_exposed,
                                            no_gateway,
                                            private_client,
                                            local_only,
                                            loop,
                                            confined,
                                            no_route,
                                            no_return_route,
                                            no_address,
                                            no_receiver
                                          ]
                                        type: string
                                        description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                          `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                          `labels_unknown`: the container is cut off until its labels are known.
                                          `spoofed`: a container used a source address or a role that it was not
                                          assigned. `forged_source`: its source address is not valid for that interface
                                          or program. `isolated`: the source and destination are on separate networks.
                                          `not_exposed`: traffic between the mesh and a host or its other networks
                                          requires weave expose or a route. `no_gateway`: no announced route allows it,
                                          or a published port or a service has no container. `private_client`: a client
                                          of a published port has a private address and needs --masquerade, or has no
                                          return route through the interface it arrived on. `local_only`: its protocol
                                          or address must stay on one host or link. `loop`: it would loop, or send a
                                          tunnel through itself. `confined`: an admin has confined a host to other
                                          networks or routes. `no_route`: the sender or its host has no route to the
                                          destination. `no_return_route`: the client's packets arrive, but the replies
                                          are lost. The server is not protected. `no_address`: the sender has no address
                                          in the destination's IP family. `no_receiver`: no container or host has the
                                          destination address."
                                      host:
                                        type: object
                                        properties: {id: {type: string}, name: {type: string}}
                                        required: [id, name]
                                        description: The host that blocks the packet.
                                      sentence: {type: string}
                                      remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                    required: [reason, host, sentence, remedy]
                                  description: Why the packet probably does not reach the intended server even though nothing drops it, for example
                                    because the sender does not use a route.
                              required: [verdict, reason, host, sentence, remedy, dialled, server, client, translatedBy, hops, policies, notes]
                          description: "If the kernel chooses among several servers, this is the most permissive outcome: allowed, then unknown,
                            then denied."
                        alternatives:
                          type: array
                          items:
                            oneOf:
                              - type: object
                                properties:
                                  verdict: {const: allowed}
                                  dialled:
                                    type: object
                                    properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                    required: [address, port]
                                    description: The destination before NAT.
                                  server:
                                    type: object
                                    properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                    required: [address, port]
                                    description: The destination after NAT, as far as the packet got.
                                  client: {type: string, description: "The source address after NAT, as far as the packet got."}
                                  translatedBy:
                                    type: array
                                    items: {enum: [service, publish, runtime_port, recorded], type: string}
                                    description: The features that rewrote the destination, in order.
                                  hops:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        host:
                                          type: object
                                          properties: {id: {type: string}, name: {type: string}}
                                          required: [id, name]
                                        entry:
                                          type: object
                                          properties:
                                            kind:
                                              enum: [container, egress, mesh, host, outside]
                                              type: string
                                              description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                `mesh`: the path from or to another host. `host`: a program on the host.
                                                `outside`: any other interface."
                                            name:
                                              anyOf: [{type: string}, {type: "null"}]
                                              description: The name of the container, of the other host, or of the interface.
                                          required: [kind, name]
                                        exit:
                                          anyOf:
                                            - type: object
                                              properties:
                                                kind:
                                                  enum: [container, egress, mesh, host, outside]
                                                  type: string
                                                  description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                    `mesh`: the path from or to another host. `host`: a program on the
                                                    host. `outside`: any other interface."
                                                name:
                                                  anyOf: [{type: string}, {type: "null"}]
                                                  description: The name of the container, of the other host, or of the interface.
                                              required: [kind, name]
                                            - {type: "null"}
                                          description: Null if the packet was stopped before it was routed.
                                        source: {type: string, description: The source address with which the packet entered this host.}
                                        destination: {type: string, description: The destination address after this host's translation.}
                                        port: {anyOf: [{type: integer}, {type: "null"}]}
                                      required: [host, entry, exit, source, destination, port]
                                    description: The hosts that the packet passes through. docker-proxy adds a second hop on its host.
                                  policies:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        direction: {enum: [egress, ingress], type: string}
                                        pod:
                                          type: string
                                          description: The container or pod that the policies select, as `namespace/name`.
                                        allowed: {type: boolean}
                                        policies:
                                          type: array
                                          items: {type: string}
                                          description: The policy that contains the deciding rule or, if there is none, the policies that isolate the pod.
                                        rule:
                                          anyOf: [{type: string}, {type: "null"}]
                                          description: The deciding rule, as `namespace/name egress 1`. Null if no rule matches.
                                        sentence:
                                          type: string
                                          description: The policies and rules that apply at this end, in evaluation order.
                                      required: [direction, pod, allowed, policies, rule, sentence]
                                    description: The verdict at each end that a policy selects.
                                  notes:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        reason:
                                          enum:
                                            [
                                              policy_egress,
                                              policy_ingress,
                                              egress_label,
                                              labels_unknown,
                                              spoofed,
                                              forged_source,
                                              isolated,
                                              not_exposed,
                                              no_gateway,
                                              private_client,
                                              local_only,
                                              loop,
                                              confined,
                                              no_route,
                                              no_return_route,
                                              no_address,
                                              no_receiver
                                            ]
                                          type: string
                                          description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                            `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                            `labels_unknown`: the container is cut off until its labels are known.
                                            `spoofed`: a container used a source address or a role that it was not
                                            assigned. `forged_source`: its source address is not valid for that
                                            interface or program. `isolated`: the source and destination are on separate
                                            networks. `not_exposed`: traffic between the mesh and a host or its other
                                            networks requires weave expose or a route. `no_gateway`: no announced route
                                            allows it, or a published port or a service has no container.
                                            `private_client`: a client of a published port has a private address and
                                            needs --masquerade, or has no return route through the interface it arrived
                                            on. `local_only`: its protocol or address must stay on one host or link.
                                            `loop`: it would loop, or send a tunnel through itself. `confined`: an admin
                                            has confined a host to other networks or routes. `no_route`: the sender or
                                            its host has no route to the destination. `no_return_route`: the client's
                                            packets arrive, but the replies are lost. The server is not protected.
                                            `no_address`: the sender has no address in the destination's IP family.
                                            `no_receiver`: no container or host has the destination address."
                                        host:
                                          type: object
                                          properties: {id: {type: string}, name: {type: string}}
                                          required: [id, name]
                                          description: The host that blocks the packet.
                                        sentence: {type: string}
                                        remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                      required: [reason, host, sentence, remedy]
                                    description: Why the packet probably does not reach the intended server even though nothing drops it, for example
                                      because the sender does not use a route.
                                required: [verdict, dialled, server, client, translatedBy, hops, policies, notes]
                              - type: object
                                properties:
                                  verdict: {const: denied}
                                  reason:
                                    enum:
                                      [
                                        policy_egress,
                                        policy_ingress,
                                        egress_label,
                                        labels_unknown,
                                        spoofed,
                                        forged_source,
                                        isolated,
                                        not_exposed,
                                        no_gateway,
                                        private_client,
                                        local_only,
                                        loop,
                                        confined,
                                        no_route,
                                        no_return_route,
                                        no_address,
                                        no_receiver
                                      ]
                                    type: string
                                    description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                      `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                      `labels_unknown`: the container is cut off until its labels are known. `spoofed`:
                                      a container used a source address or a role that it was not assigned.
                                      `forged_source`: its source address is not valid for that interface or program.
                                      `isolated`: the source and destination are on separate networks. `not_exposed`:
                                      traffic between the mesh and a host or its other networks requires weave expose or
                                      a route. `no_gateway`: no announced route allows it, or a published port or a
                                      service has no container. `private_client`: a client of a published port has a
                                      private address and needs --masquerade, or has no return route through the
                                      interface it arrived on. `local_only`: its protocol or address must stay on one
                                      host or link. `loop`: it would loop, or send a tunnel through itself. `confined`:
                                      an admin has confined a host to other networks or routes. `no_route`: the sender
                                      or its host has no route to the destination. `no_return_route`: the client's
                                      packets arrive, but the replies are lost. The server is not protected.
                                      `no_address`: the sender has no address in the destination's IP family.
                                      `no_receiver`: no container or host has the destination address."
                                  host:
                                    type: object
                                    properties: {id: {type: string}, name: {type: string}}
                                    required: [id, name]
                                    description: The host that blocks the packet.
                                  sentence: {type: string}
                                  remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                  dialled:
                                    type: object
                                    properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                    required: [address, port]
                                    description: The destination before NAT.
                                  server:
                                    type: object
                                    properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                    required: [address, port]
                                    description: The destination after NAT, as far as the packet got.
                                  client: {type: string, description: "The source address after NAT, as far as the packet got."}
                                  translatedBy:
                                    type: array
                                    items: {enum: [service, publish, runtime_port, recorded], type: string}
                                    description: The features that rewrote the destination, in order.
                                  hops:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        host:
                                          type: object
                                          properties: {id: {type: string}, name: {type: string}}
                                          required: [id, name]
                                        entry:
                                          type: object
                                          properties:
                                            kind:
                                              enum: [container, egress, mesh, host, outside]
                                              type: string
                                              description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                `mesh`: the path from or to another host. `host`: a program on the host.
                                                `outside`: any other interface."
                                            name:
                                              anyOf: [{type: string}, {type: "null"}]
                                              description: The name of the container, of the other host, or of the interface.
                                          required: [kind, name]
                                        exit:
                                          anyOf:
                                            - type: object
                                              properties:
                                                kind:
                                                  enum: [container, egress, mesh, host, outside]
                                                  type: string
                                                  description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                    `mesh`: the path from or to another host. `host`: a program on the
                                                    host. `outside`: any other interface."
                                                name:
                                                  anyOf: [{type: string}, {type: "null"}]
                                                  description: The name of the container, of the other host, or of the interface.
                                              required: [kind, name]
                                            - {type: "null"}
                                          description: Null if the packet was stopped before it was routed.
                                        source: {type: string, description: The source address with which the packet entered this host.}
                                        destination: {type: string, description: The destination address after this host's translation.}
                                        port: {anyOf: [{type: integer}, {type: "null"}]}
                                      required: [host, entry, exit, source, destination, port]
                                    description: The hosts that the packet passes through. docker-proxy adds a second hop on its host.
                                  policies:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        direction: {enum: [egress, ingress], type: string}
                                        pod:
                                          type: string
                                          description: The container or pod that the policies select, as `namespace/name`.
                                        allowed: {type: boolean}
                                        policies:
                                          type: array
                                          items: {type: string}
                                          description: The policy that contains the deciding rule or, if there is none, the policies that isolate the pod.
                                        rule:
                                          anyOf: [{type: string}, {type: "null"}]
                                          description: The deciding rule, as `namespace/name egress 1`. Null if no rule matches.
                                        sentence:
                                          type: string
                                          description: The policies and rules that apply at this end, in evaluation order.
                                      required: [direction, pod, allowed, policies, rule, sentence]
                                    description: The verdict at each end that a policy selects.
                                  notes:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        reason:
                                          enum:
                                            [
                                              policy_egress,
                                              policy_ingress,
                                              egress_label,
                                              labels_unknown,
                                              spoofed,
                                              forged_source,
                                              isolated,
                                              not_exposed,
                                              no_gateway,
                                              private_client,
                                              local_only,
                                              loop,
                                              confined,
                                              no_route,
                                              no_return_route,
                                              no_address,
                                              no_receiver
                                            ]
                                          type: string
                                          description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                            `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                            `labels_unknown`: the container is cut off until its labels are known.
                                            `spoofed`: a container used a source address or a role that it was not
                                            assigned. `forged_source`: its source address is not valid for that
                                            interface or program. `isolated`: the source and destination are on separate
                                            networks. `not_exposed`: traffic between the mesh and a host or its other
                                            networks requires weave expose or a route. `no_gateway`: no announced route
                                            allows it, or a published port or a service has no container.
                                            `private_client`: a client of a published port has a private address and
                                            needs --masquerade, or has no return route through the interface it arrived
                                            on. `local_only`: its protocol or address must stay on one host or link.
                                            `loop`: it would loop, or send a tunnel through itself. `confined`: an admin
                                            has confined a host to other networks or routes. `no_route`: the sender or
                                            its host has no route to the destination. `no_return_route`: the client's
                                            packets arrive, but the replies are lost. The server is not protected.
                                            `no_address`: the sender has no address in the destination's IP family.
                                            `no_receiver`: no container or host has the destination address."
                                        host:
                                          type: object
                                          properties: {id: {type: string}, name: {type: string}}
                                          required: [id, name]
                                          description: The host that blocks the packet.
                                        sentence: {type: string}
                                        remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                      required: [reason, host, sentence, remedy]
                                    description: Why the packet probably does not reach the intended server even though nothing drops it, for example
                                      because the sender does not use a route.
                                required: [verdict, reason, host, sentence, remedy, dialled, server, client, translatedBy, hops, policies, notes]
                              - type: object
                                properties:
                                  verdict: {const: unknown}
                                  reason:
                                    enum: [host_facts, enforcement, cluster_policies, lan_port]
                                    type: string
                                    description: "`host_facts`: it depends on information that a host has not reported. `enforcement`: a host should deny
                                      it, but is not known to enforce the rules. `cluster_policies`: it depends on a
                                      Kubernetes cluster whose policies or Services are unknown to this host.
                                      `lan_port`: one end may be a device behind a LAN port, and such devices are not
                                      listed in any record."
                                  host:
                                    type: object
                                    properties: {id: {type: string}, name: {type: string}}
                                    required: [id, name]
                                    description: The host that the missing information concerns.
                                  sentence: {type: string}
                                  remedy: {anyOf: [{type: string}, {type: "null"}]}
                                  expected:
                                    type: object
                                    properties:
                                      reason:
                                        enum:
                                          [
                                            policy_egress,
                                            policy_ingress,
                                            egress_label,
                                            labels_unknown,
                                            spoofed,
                                            forged_source,
                                            isolated,
                                            not_exposed,
                                            no_gateway,
                                            private_client,
                                            local_only,
                                            loop,
                                            confined,
                                            no_route,
                                            no_return_route,
                                            no_address,
                                            no_receiver
                                          ]
                                        type: string
                                        description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                          `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                          `labels_unknown`: the container is cut off until its labels are known.
                                          `spoofed`: a container used a source address or a role that it was not
                                          assigned. `forged_source`: its source address is not valid for that interface
                                          or program. `isolated`: the source and destination are on separate networks.
                                          `not_exposed`: traffic between the mesh and a host or its other networks
                                          requires weave expose or a route. `no_gateway`: no announced route allows it,
                                          or a published port or a service has no container. `private_client`: a client
                                          of a published port has a private address and needs --masquerade, or has no
                                          return route through the interface it arrived on. `local_only`: its protocol
                                          or address must stay on one host or link. `loop`: it would loop, or send a
                                          tunnel through itself. `confined`: an admin has confined a host to other
                                          networks or routes. `no_route`: the sender or its host has no route to the
                                          destination. `no_return_route`: the client's packets arrive, but the replies
                                          are lost. The server is not protected. `no_address`: the sender has no address
                                          in the destination's IP family. `no_receiver`: no container or host has the
                                          destination address."
                                      host:
                                        type: object
                                        properties: {id: {type: string}, name: {type: string}}
                                        required: [id, name]
                                        description: The host that blocks the packet.
                                      sentence: {type: string}
                                      remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                    required: [reason, host, sentence, remedy]
                                    description: "For `enforcement`: the denial that the host should enforce."
                                  dialled:
                                    type: object
                                    properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                    required: [address, port]
                                    description: The destination before NAT.
                                  server:
                                    type: object
                                    properties: {address: {type: string}, port: {anyOf: [{type: integer}, {type: "null"}]}}
                                    required: [address, port]
                                    description: The destination after NAT, as far as the packet got.
                                  client: {type: string, description: "The source address after NAT, as far as the packet got."}
                                  translatedBy:
                                    type: array
                                    items: {enum: [service, publish, runtime_port, recorded], type: string}
                                    description: The features that rewrote the destination, in order.
                                  hops:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        host:
                                          type: object
                                          properties: {id: {type: string}, name: {type: string}}
                                          required: [id, name]
                                        entry:
                                          type: object
                                          properties:
                                            kind:
                                              enum: [container, egress, mesh, host, outside]
                                              type: string
                                              description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                `mesh`: the path from or to another host. `host`: a program on the host.
                                                `outside`: any other interface."
                                            name:
                                              anyOf: [{type: string}, {type: "null"}]
                                              description: The name of the container, of the other host, or of the interface.
                                          required: [kind, name]
                                        exit:
                                          anyOf:
                                            - type: object
                                              properties:
                                                kind:
                                                  enum: [container, egress, mesh, host, outside]
                                                  type: string
                                                  description: "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime.
                                                    `mesh`: the path from or to another host. `host`: a program on the
                                                    host. `outside`: any other interface."
                                                name:
                                                  anyOf: [{type: string}, {type: "null"}]
                                                  description: The name of the container, of the other host, or of the interface.
                                              required: [kind, name]
                                            - {type: "null"}
                                          description: Null if the packet was stopped before it was routed.
                                        source: {type: string, description: The source address with which the packet entered this host.}
                                        destination: {type: string, description: The destination address after this host's translation.}
                                        port: {anyOf: [{type: integer}, {type: "null"}]}
                                      required: [host, entry, exit, source, destination, port]
                                    description: The hosts that the packet passes through. docker-proxy adds a second hop on its host.
                                  policies:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        direction: {enum: [egress, ingress], type: string}
                                        pod:
                                          type: string
                                          description: The container or pod that the policies select, as `namespace/name`.
                                        allowed: {type: boolean}
                                        policies:
                                          type: array
                                          items: {type: string}
                                          description: The policy that contains the deciding rule or, if there is none, the policies that isolate the pod.
                                        rule:
                                          anyOf: [{type: string}, {type: "null"}]
                                          description: The deciding rule, as `namespace/name egress 1`. Null if no rule matches.
                                        sentence:
                                          type: string
                                          description: The policies and rules that apply at this end, in evaluation order.
                                      required: [direction, pod, allowed, policies, rule, sentence]
                                    description: The verdict at each end that a policy selects.
                                  notes:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        reason:
                                          enum:
                                            [
                                              policy_egress,
                                              policy_ingress,
                                              egress_label,
                                              labels_unknown,
                                              spoofed,
                                              forged_source,
                                              isolated,
                                              not_exposed,
                                              no_gateway,
                                              private_client,
                                              local_only,
                                              loop,
                                              confined,
                                              no_route,
                                              no_return_route,
                                              no_address,
                                              no_receiver
                                            ]
                                          type: string
                                          description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                                            `egress_label`: the sender's allowlist (weave.egress) does not allow it.
                                            `labels_unknown`: the container is cut off until its labels are known.
                                            `spoofed`: a container used a source address or a role that it was not
                                            assigned. `forged_source`: its source address is not valid for that
                                            interface or program. `isolated`: the source and destination are on separate
                                            networks. `not_exposed`: traffic between the mesh and a host or its other
                                            networks requires weave expose or a route. `no_gateway`: no announced route
                                            allows it, or a published port or a service has no container.
                                            `private_client`: a client of a published port has a private address and
                                            needs --masquerade, or has no return route through the interface it arrived
                                            on. `local_only`: its protocol or address must stay on one host or link.
                                            `loop`: it would loop, or send a tunnel through itself. `confined`: an admin
                                            has confined a host to other networks or routes. `no_route`: the sender or
                                            its host has no route to the destination. `no_return_route`: the client's
                                            packets arrive, but the replies are lost. The server is not protected.
                                            `no_address`: the sender has no address in the destination's IP family.
                                            `no_receiver`: no container or host has the destination address."
                                        host:
                                          type: object
                                          properties: {id: {type: string}, name: {type: string}}
                                          required: [id, name]
                                          description: The host that blocks the packet.
                                        sentence: {type: string}
                                        remedy: {anyOf: [{type: string}, {type: "null"}], description: How to allow the connection.}
                                      required: [reason, host, sentence, remedy]
                                    description: Why the packet probably does not reach the intended server even though nothing drops it, for example
                                      because the sender does not use a route.
                                required: [verdict, reason, host, sentence, remedy, dialled, server, client, translatedBy, hops, policies, notes]
                          description: The outcomes for the other servers, such as the replicas of a service.
                      required: [protocol, firstPort, lastPort, outcome, alternatives]
                    description: The ranges cover all ports. Each includes the decision for its first port.
                required: [ranges]
        default:
          description: Failure, PEER_UNKNOWN, PEER_AMBIGUOUS, CONTAINER_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/expose:
    post:
      summary: Let the mesh connect to this host, and publish its name
      requestBody:
        required: false
        content: {application/json: {schema: {$ref: "#/components/schemas/ExposeRequest"}}}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  addresses: {type: array, items: {type: string}}
                  name: {anyOf: [{type: string}, {type: "null"}], description: The full DNS name of the addresses.}
                  from:
                    type: array
                    items: {type: string}
                    description: The interfaces and networks that may connect to containers through this host.
                  warnings: {type: array, items: {type: string}}
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [addresses, name, from, warnings, changed]
        default:
          description: Failure, ADDRESS_INVALID, EXPOSE_REFUSED, NAME_INVALID, NAME_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/hide:
    post:
      summary: "Close the host's exposed addresses: those in the request, or all"
      requestBody:
        required: false
        content: {application/json: {schema: {$ref: "#/components/schemas/HideRequest"}}}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  addresses: {type: array, items: {type: string}}
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [addresses, changed]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/gateway:
    post:
      summary: Give the host the gateway address of CNI containers, if the mesh is not routed. Waits until the mesh has a ring
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/ExposedView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/routes:
    get:
      summary: List the routes that hosts announce to subnets outside the mesh
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/RoutesView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    put:
      summary: Announce a route through this host. This request is idempotent
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                network:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: An IPv4 subnet such as `192.168.5.0/24`, or `default`.
                twoWay:
                  type: boolean
                  description: Do not masquerade, and let the subnet's machines connect to containers.
                  default: false
              required: [network]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  network:
                    type: string
                    minLength: 1
                    maxLength: 4096
                    description: An IPv4 subnet such as `192.168.5.0/24`, or `default`.
                  host:
                    type: object
                    properties: {id: {type: string}, name: {type: string}}
                    required: [id, name]
                  state:
                    enum: [active, standby, down, unapproved, closed, refused]
                    type: string
                    description: "`active`: the host is the gateway. `standby`: it can take over. `down`: it is not responding.
                      `unapproved`: an admin must approve the route. `closed`: this host is confined, and no admin has
                      approved its use of the route. `refused`: see `services.refusal`."
                  twoWay: {type: boolean}
                  names:
                    type: array
                    items:
                      type: object
                      properties:
                        name:
                          type: string
                          minLength: 1
                          maxLength: 4096
                          description: A name such as `printer`. A request may append the mesh's domain; a response never includes it.
                        address:
                          type: string
                          minLength: 1
                          maxLength: 4096
                          description: An IPv4 address in the route's subnet.
                      required: [name, address]
                    description: The DNS names in the approval, sorted.
                  conflict:
                    anyOf: [{type: string}, {type: "null"}]
                    description: A subnet on this host that overlaps the route. If there is one, only containers with `--route` use the
                      route, unless the route leads to Services.
                  unaccepted:
                    anyOf: [{enum: [public, name-server, limit], type: string}, {type: "null"}]
                    description: "Why this host's programs cannot use the route without `PUT /v1/routes/accepted`. `public`: the route
                      contains public addresses. `name-server`: it contains one of this host's DNS servers. `limit`:
                      this host joined for specific networks only."
                  services:
                    anyOf:
                      - type: object
                        properties:
                          cluster: {type: string}
                          domain: {type: string}
                          refusal: {anyOf: [{type: string}, {type: "null"}]}
                        required: [cluster, domain, refusal]
                      - {type: "null"}
                    description: Not null if the route leads to the Services of a Kubernetes cluster. `refusal` says why hosts do not use
                      the Service range or, if they use the range, why they do not use the domain.
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [network, host, state, twoWay, names, conflict, unaccepted, services, changed]
        default:
          description: Failure, ROUTE_INVALID, ROUTE_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      summary: Stop announcing a route through this host
      parameters:
        - name: network
          in: query
          required: true
          description: An IPv4 subnet such as `192.168.5.0/24`, or `default`.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, ROUTE_INVALID, ROUTE_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/routes/services:
    put:
      summary: Offer the Services of this node's cluster. A request without an offer removes the current one
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                offer:
                  type: object
                  properties:
                    ranges: {type: array, items: {type: string, minLength: 1, maxLength: 4096}, maxItems: 8}
                    domain: {type: string, pattern: "^[a-z0-9-]{1,63}\\.local$", description: Such as `cluster.local`.}
                    resolver: {type: string, minLength: 1, maxLength: 4096}
                  required: [ranges, domain, resolver]
              required: []
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  client:
                    anyOf: [{type: string}, {type: "null"}]
                    description: The source address that pods see on connections from other hosts.
                required: [client]
        default:
          description: Failure, ROUTE_INVALID, ROUTE_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/routes/accepted:
    put:
      summary: Let this host's own programs use the routes within a subnet
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                network:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: An IPv4 subnet such as `192.168.5.0/24`, or `default`.
              required: [network]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, ROUTE_INVALID
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      summary: Decline previously accepted routes to a subnet
      parameters:
        - name: network
          in: query
          required: true
          description: An IPv4 subnet such as `192.168.5.0/24`, or `default`.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, ROUTE_INVALID, ROUTE_UNKNOWN, EXPOSE_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/routes/approvals:
    put:
      summary: Allow a host to act as the gateway to a subnet, or to use its route
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                network:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: An IPv4 subnet such as `192.168.5.0/24`, or `default`.
                host:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: The name, ID or key of the host to approve.
                use:
                  type: boolean
                  description: The approval lets a confined host use the routes to the subnet, but not act as their gateway.
                  default: false
                names:
                  type: array
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        minLength: 1
                        maxLength: 4096
                        description: A name such as `printer`. A request may append the mesh's domain; a response never includes it.
                      address:
                        type: string
                        minLength: 1
                        maxLength: 4096
                        description: An IPv4 address in the route's subnet.
                    required: [name, address]
                  maxItems: 256
                  description: DNS names of machines in the subnet. They replace the approval's current names, which are kept if the field
                    is absent. Cannot be combined with `use`.
              required: [network, host]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  changed: {type: boolean, description: False if nothing needed to change.}
                  names:
                    type: array
                    items:
                      type: object
                      properties:
                        name:
                          type: string
                          minLength: 1
                          maxLength: 4096
                          description: A name such as `printer`. A request may append the mesh's domain; a response never includes it.
                        address:
                          type: string
                          minLength: 1
                          maxLength: 4096
                          description: An IPv4 address in the route's subnet.
                      required: [name, address]
                    description: The DNS names in the approval, sorted.
                  removedNames:
                    type: array
                    items: {type: string}
                    description: The names that were removed from the approval.
                  warnings: {type: array, items: {type: string}}
                required: [changed, names, removedNames, warnings]
        default:
          description: Failure, ROUTE_INVALID, NAME_INVALID, NOT_AN_ADMIN, PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      summary: Revoke a route's approval, including its names
      parameters:
        - name: network
          in: query
          required: true
          description: An IPv4 subnet such as `192.168.5.0/24`, or `default`.
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: host
          in: query
          required: true
          description: The name, ID or key of the host to approve.
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: use
          in: query
          required: false
          description: The approval lets a confined host use the routes to the subnet, but not act as their gateway.
          schema: {type: boolean, default: false}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, ROUTE_INVALID, ROUTE_UNKNOWN, NOT_AN_ADMIN, PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/published:
    get:
      summary: List the ports that this host publishes, and the approvals of all hosts
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  published:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        network: {type: string}
                        ports: {type: string, description: The container's ports.}
                        hostPorts: {type: string}
                        masquerade: {type: boolean, description: The container sees this host's address in place of the client's.}
                        mayMove: {type: boolean, description: The port follows the container's name to any host.}
                        target: {type: string, description: The address of the container that receives the connections.}
                        host: {type: string, description: The name of the container's host.}
                        problem:
                          type: string
                          description: Why the port does not work, as the end of the sentence "the port ...". Absent if it works.
                        whyIpv4Only:
                          type: string
                          description: Why the port rejects IPv6 clients. Absent if it serves them or has no container.
                        warning:
                          type: string
                          description: Completes the sentence "the port ...", if another host claims the name, or an interface has no gateway.
                      required: [name, network, ports, hostPorts, masquerade, mayMove]
                  approvals:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        network: {type: string}
                        ports: {type: string, description: The container's ports.}
                        host: {type: string}
                      required: [name, network, ports, host]
                required: [published, approvals]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    put:
      summary: Forward ports on this host to a container
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                name: {type: string, minLength: 1, maxLength: 4096, description: The container's name.}
                network: {type: string, minLength: 1, maxLength: 4096, default: weave}
                ports:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: A port specification such as `25`, `2222:22` (the host's port first), `53/udp` or `27015-27020/udp`.
                masquerade:
                  type: boolean
                  description: The container sees this host's address in place of the client's.
                  default: false
                host:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: The name, ID or key of the container's host, to which the port is pinned. If absent, the port keeps its
                    current host, or uses the only host that has the container.
                mayMove:
                  type: boolean
                  description: The port follows the container's name to any host.
                  default: false
                mayBeAbsent:
                  type: boolean
                  description: The container does not have to be running yet. Requires `host` or `mayMove`.
                  default: false
              required: [name, ports]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  network: {type: string}
                  ports: {type: string, description: The container's ports.}
                  hostPorts: {type: string}
                  masquerade: {type: boolean, description: The container sees this host's address in place of the client's.}
                  mayMove: {type: boolean, description: The port follows the container's name to any host.}
                  target: {type: string, description: The address of the container that receives the connections.}
                  host: {type: string, description: The name of the container's host.}
                  problem:
                    type: string
                    description: Why the port does not work, as the end of the sentence "the port ...". Absent if it works.
                  whyIpv4Only:
                    type: string
                    description: Why the port rejects IPv6 clients. Absent if it serves them or has no container.
                  warning:
                    type: string
                    description: Completes the sentence "the port ...", if another host claims the name, or an interface has no gateway.
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [name, network, ports, hostPorts, masquerade, mayMove, changed]
        default:
          description: Failure, PUBLISH_INVALID, NAME_INVALID, NETWORK_UNKNOWN, PUBLISH_UNKNOWN, PUBLISH_REFUSED, PEER_UNKNOWN,
            PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      summary: Stop forwarding ports on this host and close their connections
      parameters:
        - name: ports
          in: query
          required: true
          description: A port specification such as `25`, `2222:22` (the host's port first), `53/udp` or `27015-27020/udp`.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, PUBLISH_INVALID, PUBLISH_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/published/approvals:
    put:
      summary: Let a host publish ports of a container
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                name: {type: string, minLength: 1, maxLength: 4096, description: The container's name.}
                network: {type: string, minLength: 1, maxLength: 4096, default: weave}
                ports:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: A port specification such as `25`, `2222:22` (the host's port first), `53/udp` or `27015-27020/udp`.
                host:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: The publishing host's name, ID or key.
              required: [name, ports, host]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, PUBLISH_INVALID, NAME_INVALID, NETWORK_UNKNOWN, PUBLISH_UNKNOWN, PUBLISH_REFUSED, NOT_AN_ADMIN,
            PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      summary: Revoke approval for published ports
      parameters:
        - name: name
          in: query
          required: true
          description: The container's name.
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: network
          in: query
          required: false
          schema: {type: string, minLength: 1, maxLength: 4096, default: weave}
        - name: ports
          in: query
          required: true
          description: A port specification such as `25`, `2222:22` (the host's port first), `53/udp` or `27015-27020/udp`.
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: host
          in: query
          required: true
          description: The publishing host's name, ID or key.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, PUBLISH_INVALID, NAME_INVALID, NETWORK_UNKNOWN, PUBLISH_UNKNOWN, PUBLISH_REFUSED, NOT_AN_ADMIN,
            PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/discovery:
    get:
      summary: List the networks whose containers this host serves through Docker's API
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    network: {type: string}
                    exists: {type: boolean, description: False if the network does not exist yet.}
                    directory: {type: string, description: The directory that contains the `docker.sock` socket.}
                    listed: {type: integer, description: The number of listed containers.}
                    approved:
                      type: array
                      items:
                        type: object
                        properties:
                          name: {type: string}
                          key: {type: string}
                          state:
                            enum: [reachable, unreachable, confined, removed, replaced]
                            type: string
                            description: "`confined`: the host may not use the network. `removed`: it has left the mesh. `replaced`: it has left,
                              and a host with a different key now has its name."
                        required: [name, key, state]
                      description: The other hosts whose containers are listed.
                  required: [network, exists, directory, listed, approved]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/discovery/{network}:
    get:
      summary: List a served network's containers, with the reason for any that are omitted
      parameters:
        - name: network
          in: path
          required: true
          description: The network's name.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  network: {type: string}
                  exists: {type: boolean, description: False if the network does not exist yet.}
                  directory: {type: string, description: The directory that contains the `docker.sock` socket.}
                  listed: {type: integer, description: The number of listed containers.}
                  approved:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        key: {type: string}
                        state:
                          enum: [reachable, unreachable, confined, removed, replaced]
                          type: string
                          description: "`confined`: the host may not use the network. `removed`: it has left the mesh. `replaced`: it has left,
                            and a host with a different key now has its name."
                      required: [name, key, state]
                    description: The other hosts whose containers are listed.
                  containers:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        id: {type: string}
                        host: {type: string, description: The name of the container's host.}
                        addresses: {type: array, items: {type: string}}
                        state:
                          enum: [listed, other-network, no-label, not-approved, no-address, not-offered, not-fetched, unreachable, over-limit]
                          type: string
                          description: "`listed`, or the reason why the container is not listed."
                        reason:
                          anyOf: [{type: string}, {type: "null"}]
                          description: Why the container is not listed and what to do, or why it may not receive requests.
                      required: [name, id, host, addresses, state, reason]
                  warnings: {type: array, items: {type: string}}
                required: [network, exists, directory, listed, approved, containers, warnings]
        default:
          description: Failure, DISCOVERY_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    put:
      summary: Serve a network's containers through Docker's API. The network need not exist yet
      parameters:
        - name: network
          in: path
          required: true
          description: The network's name.
          schema: {type: string, minLength: 1, maxLength: 4096}
      requestBody:
        required: false
        content: {application/json: {schema: {type: object, required: [], properties: {}}}}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  network: {type: string}
                  exists: {type: boolean, description: False if the network does not exist yet.}
                  directory: {type: string, description: The directory that contains the `docker.sock` socket.}
                  listed: {type: integer, description: The number of listed containers.}
                  approved:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        key: {type: string}
                        state:
                          enum: [reachable, unreachable, confined, removed, replaced]
                          type: string
                          description: "`confined`: the host may not use the network. `removed`: it has left the mesh. `replaced`: it has left,
                            and a host with a different key now has its name."
                      required: [name, key, state]
                    description: The other hosts whose containers are listed.
                  warnings: {type: array, items: {type: string}}
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [network, exists, directory, listed, approved, warnings, changed]
        default:
          description: Failure, NETWORK_INVALID, DISCOVERY_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      summary: Stop serving a network, and delete its approvals and the stored labels
      parameters:
        - name: network
          in: path
          required: true
          description: The network's name.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/discovery/{network}/hosts/{host}:
    put:
      summary: Include another host's containers. The approval is bound to the host's key
      parameters:
        - name: network
          in: path
          required: true
          description: The network's name.
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: host
          in: path
          required: true
          description: The host's name, ID or key.
          schema: {type: string, minLength: 1, maxLength: 4096}
      requestBody:
        required: false
        content: {application/json: {schema: {type: object, required: [], properties: {}}}}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  key: {type: string}
                  state:
                    enum: [reachable, unreachable, confined, removed, replaced]
                    type: string
                    description: "`confined`: the host may not use the network. `removed`: it has left the mesh. `replaced`: it has left,
                      and a host with a different key now has its name."
                  warnings: {type: array, items: {type: string}}
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [name, key, state, warnings, changed]
        default:
          description: Failure, DISCOVERY_UNKNOWN, DISCOVERY_REFUSED, PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      summary: Stop listing a host's containers, and delete their stored labels
      parameters:
        - name: network
          in: path
          required: true
          description: The network's name.
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: host
          in: path
          required: true
          description: The host's name, ID or key.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, DISCOVERY_UNKNOWN, DISCOVERY_REFUSED, PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/lan-ports:
    get:
      summary: List this host's LAN ports
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    port: {type: string, description: The interface's name.}
                    network: {type: string}
                    shareDhcp:
                      type: boolean
                      description: Whether DHCP and router advertisements are forwarded through the port.
                    state:
                      enum: [forwarding, standby, listening, no-link, unusable]
                      type: string
                      description: "`standby`: another port is forwarding for this LAN. `listening`: the port is looking for other ports on
                        its LAN."
                    reason: {anyOf: [{type: string}, {type: "null"}], description: Why the port is unusable.}
                    neighbours:
                      type: array
                      items:
                        type: object
                        properties:
                          host: {type: string}
                          port: {type: string}
                          network: {type: string}
                          forwards: {type: boolean}
                        required: [host, port, network, forwards]
                      description: The other mesh ports on the same LAN.
                  required: [port, network, shareDhcp, state, reason, neighbours]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/lan-ports/{port}:
    put:
      summary: Connect a LAN to a network through a port. Waits until the port is forwarding or on standby
      parameters:
        - name: port
          in: path
          required: true
          description: The name of an Ethernet interface on this host.
          schema: {type: string, minLength: 1, maxLength: 4096}
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              required: []
              properties:
                network:
                  type: string
                  minLength: 1
                  maxLength: 4096
                  description: "The network to connect the LAN to; default: `weave`."
                shareDhcp:
                  type: boolean
                  description: Whether DHCP and router advertisements are forwarded through the port.
                  default: false
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  port: {type: string, description: The interface's name.}
                  network: {type: string}
                  shareDhcp:
                    type: boolean
                    description: Whether DHCP and router advertisements are forwarded through the port.
                  state:
                    enum: [forwarding, standby, listening, no-link, unusable]
                    type: string
                    description: "`standby`: another port is forwarding for this LAN. `listening`: the port is looking for other ports on
                      its LAN."
                  reason: {anyOf: [{type: string}, {type: "null"}], description: Why the port is unusable.}
                  neighbours:
                    type: array
                    items:
                      type: object
                      properties:
                        host: {type: string}
                        port: {type: string}
                        network: {type: string}
                        forwards: {type: boolean}
                      required: [host, port, network, forwards]
                    description: The other mesh ports on the same LAN.
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [port, network, shareDhcp, state, reason, neighbours, changed]
        default:
          description: Failure, LAN_PORT_UNKNOWN, LAN_PORT_REFUSED, NETWORK_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      summary: Disconnect a LAN and restore its port
      parameters:
        - name: port
          in: path
          required: true
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, LAN_PORT_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/cluster/role:
    put:
      summary: Request that this host become a node of a cluster. On an admin, the request is approved immediately
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                cluster: {type: string, minLength: 1, maxLength: 4096, description: The cluster's name in the mesh.}
              required: [cluster]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  isApproved: {type: boolean}
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [isApproved, changed]
        default:
          description: Failure, CLUSTER_UNKNOWN, NODE_ROLE_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      summary: Remove this host's node role and disconnect its pods. The host remains a member
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, NODE_ROLE_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/cluster/approvals/{host}:
    put:
      summary: Approve a host's request to be a node of a cluster
      parameters:
        - name: host
          in: path
          required: true
          description: A host name, ID or key.
          schema: {type: string, minLength: 1, maxLength: 4096}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [cluster]
              properties:
                cluster: {type: string, minLength: 1, maxLength: 4096, description: The cluster's name in the mesh.}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, NOT_AN_ADMIN, PEER_UNKNOWN, PEER_AMBIGUOUS, NODE_ROLE_REFUSED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      summary: Revoke a host's node role approval
      parameters:
        - name: host
          in: path
          required: true
          description: A host name, ID or key.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, NOT_AN_ADMIN, PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/cluster/agent:
    post:
      summary: Report that a Kubernetes agent is running alongside this router, and ask whether it may proceed
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                fingerprint:
                  type: string
                  pattern: ^[0-9a-f]{64}$
                  description: The public recovery key of the mesh that the cluster belongs to.
                cluster: {type: string, minLength: 1, maxLength: 4096, description: The cluster's name in the mesh.}
              required: []
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  refusal:
                    anyOf: [{type: string}, {type: "null"}]
                    description: Why this host is not accepting pods, and how to fix it. Null if it is accepting pods.
                  session:
                    type: string
                    description: Changes when the router restarts or the node role is reactivated. The agent must then resend all its
                      objects.
                required: [refusal, session]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/cluster/intruders:
    put:
      summary: Notify all hosts of members that joined with this cluster's token but have no matching Node
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties: {keys: {type: array, items: {type: string, pattern: "^[0-9a-f]{64}$"}, maxItems: 32}}
              required: [keys]
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {type: object, properties: {done: {const: true}}, required: [done]}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/settings:
    get:
      summary: Get the settings that a mesh file describes, as seen by this host. Waits until the mesh has a ring
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  self: {type: string, description: This host's key.}
                  range: {type: string}
                  domain: {type: string}
                  own:
                    type: object
                    properties:
                      exposed:
                        type: array
                        items:
                          type: object
                          properties:
                            network: {type: string, minLength: 1, maxLength: 4096}
                            from: {type: array, items: {type: string, minLength: 1, maxLength: 4096}, maxItems: 1000}
                            names: {type: array, items: {type: string, minLength: 1, maxLength: 4096}, maxItems: 1000}
                          required: [network, from, names]
                        maxItems: 1000
                      routes:
                        type: array
                        items:
                          type: object
                          properties: {network: {type: string, minLength: 1, maxLength: 4096}, twoWay: {type: boolean}}
                          required: [network, twoWay]
                        maxItems: 1000
                      acceptedRoutes: {type: array, items: {type: string, minLength: 1, maxLength: 4096}, maxItems: 1000}
                      names:
                        type: array
                        items:
                          type: object
                          properties:
                            name: {type: string, minLength: 1, maxLength: 4096}
                            addresses: {type: array, items: {type: string, minLength: 1, maxLength: 4096}, maxItems: 1000}
                          required: [name, addresses]
                        maxItems: 1000
                        description: Names of addresses outside the mesh.
                      published:
                        type: array
                        items:
                          type: object
                          properties:
                            name: {type: string, minLength: 1, maxLength: 4096}
                            network: {type: string, minLength: 1, maxLength: 4096}
                            ports: {type: string, minLength: 1, maxLength: 4096, description: Such as `8080:80/tcp`.}
                            masquerade: {type: boolean}
                            host:
                              anyOf: [{type: string, pattern: "^[0-9a-f]{64}$"}, {type: "null"}]
                              description: The key of the container's host. Null if the port may move.
                          required: [name, network, ports, masquerade, host]
                        maxItems: 1000
                      discovery:
                        type: array
                        items:
                          type: object
                          properties:
                            network: {type: string, minLength: 1, maxLength: 4096}
                            approved:
                              type: array
                              items: {type: string, pattern: "^[0-9a-f]{64}$"}
                              maxItems: 1000
                              description: The keys of the hosts whose containers are listed.
                          required: [network, approved]
                        maxItems: 1000
                    required: [exposed, routes, acceptedRoutes, names, published, discovery]
                  networks:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        subnet: {type: string}
                        ipv6: {type: boolean}
                        users:
                          type: array
                          items: {type: string}
                          description: Names of the reachable hosts that use it.
                        ofRuntime: {type: boolean, description: "Docker, podman or a CNI plugin created it."}
                      required: [name, subnet, ipv6, users, ofRuntime]
                    description: The networks that this host may use.
                  allowlists:
                    type: array
                    items:
                      type: object
                      properties:
                        network: {type: string}
                        entries:
                          type: array
                          items: {type: string}
                          description: The entries that are allowed, in their canonical form.
                        problem:
                          anyOf: [{type: string}, {type: "null"}]
                          description: Why the allowlist is more restrictive than what the admin specified.
                        by:
                          anyOf: [{type: string}, {type: "null"}]
                          description: The key of the admin that last changed the setting.
                      required: [network, entries, problem, by]
                    description: The networks' mesh-wide allowlists. An allowlist persists after its network is removed. Empty unless this
                      host is an admin.
                  policies:
                    type: array
                    items:
                      type: object
                      properties:
                        id:
                          type: string
                          description: "`policy/NAMESPACE/NAME`, `cluster-policy/NAME` or `namespace/NAME`."
                        content: {description: "The spec of a policy, or the labels of a namespace."}
                        by:
                          anyOf: [{type: string}, {type: "null"}]
                          description: The key of the admin that last changed the setting.
                      required: [id, content, by]
                    description: Empty unless this host is an admin.
                  grants:
                    type: array
                    items:
                      type: object
                      properties:
                        kind: {enum: [route, route-use, name, publish], type: string}
                        host: {type: string, description: The key of the host that has the approval.}
                        id:
                          type: string
                          description: A route's network, a fully qualified DNS name, or `NETWORK/CONTAINER/PORTS/PROTOCOL`.
                        names:
                          type: array
                          items:
                            type: object
                            properties: {name: {type: string}, address: {type: string}}
                            required: [name, address]
                          description: The fully qualified DNS names in a route's approval.
                        by:
                          anyOf: [{type: string}, {type: "null"}]
                          description: The key of the admin that last changed the setting.
                      required: [kind, host, id, names, by]
                    description: An admin lists the approvals of all hosts. Any other host lists only its own.
                  confinements:
                    type: array
                    items:
                      type: object
                      properties:
                        host: {type: string}
                        by:
                          anyOf: [{type: string}, {type: "null"}]
                          description: The key of the admin that last changed the setting.
                      required: [host, by]
                    description: For each member, the admin that set its networks.
                  trusted:
                    type: array
                    items:
                      type: object
                      properties: {key: {type: string}, name: {type: string}, implied: {type: boolean}}
                      required: [key, name]
                    description: "The members whose keys were trusted with `PUT /v1/settings/trusted`. `implied`: by applying a policy, and
                      only for policies."
                required: [self, range, domain, own, networks, allowlists, policies, grants, confinements, trusted]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/settings/hosts:
    get:
      summary: Ask other members for their own settings. Waits up to 9 s for each host to respond
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    key: {type: string}
                    settings:
                      anyOf:
                        - type: object
                          properties:
                            exposed:
                              type: array
                              items:
                                type: object
                                properties:
                                  network: {type: string, minLength: 1, maxLength: 4096}
                                  from: {type: array, items: {type: string, minLength: 1, maxLength: 4096}, maxItems: 1000}
                                  names: {type: array, items: {type: string, minLength: 1, maxLength: 4096}, maxItems: 1000}
                                required: [network, from, names]
                              maxItems: 1000
                            routes:
                              type: array
                              items:
                                type: object
                                properties: {network: {type: string, minLength: 1, maxLength: 4096}, twoWay: {type: boolean}}
                                required: [network, twoWay]
                              maxItems: 1000
                            acceptedRoutes: {type: array, items: {type: string, minLength: 1, maxLength: 4096}, maxItems: 1000}
                            names:
                              type: array
                              items:
                                type: object
                                properties:
                                  name: {type: string, minLength: 1, maxLength: 4096}
                                  addresses: {type: array, items: {type: string, minLength: 1, maxLength: 4096}, maxItems: 1000}
                                required: [name, addresses]
                              maxItems: 1000
                              description: Names of addresses outside the mesh.
                            published:
                              type: array
                              items:
                                type: object
                                properties:
                                  name: {type: string, minLength: 1, maxLength: 4096}
                                  network: {type: string, minLength: 1, maxLength: 4096}
                                  ports: {type: string, minLength: 1, maxLength: 4096, description: Such as `8080:80/tcp`.}
                                  masquerade: {type: boolean}
                                  host:
                                    anyOf: [{type: string, pattern: "^[0-9a-f]{64}$"}, {type: "null"}]
                                    description: The key of the container's host. Null if the port may move.
                                required: [name, network, ports, masquerade, host]
                              maxItems: 1000
                            discovery:
                              type: array
                              items:
                                type: object
                                properties:
                                  network: {type: string, minLength: 1, maxLength: 4096}
                                  approved:
                                    type: array
                                    items: {type: string, pattern: "^[0-9a-f]{64}$"}
                                    maxItems: 1000
                                    description: The keys of the hosts whose containers are listed.
                                required: [network, approved]
                              maxItems: 1000
                          required: [exposed, routes, acceptedRoutes, names, published, discovery]
                        - {type: "null"}
                      description: The settings that the host reports. Null if there was no valid response.
                  required: [key, settings]
        default:
          description: Failure, NOT_AN_ADMIN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/settings/trusted:
    put:
      summary: Confirm that a member is the host that policies and mesh files mean by its current name
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                key: {type: string, pattern: "^[0-9a-f]{64}$"}
                name: {type: string, minLength: 1, maxLength: 4096}
              required: [key, name]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, NOT_AN_ADMIN, PEER_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/ring:
    get:
      summary: Wait until the mesh has an address ring
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {type: object, properties: {done: {const: true}}, required: [done]}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/ipam/explain:
    get:
      summary: Explain who owns and uses an address, or which addresses a host owns
      parameters:
        - name: about
          in: query
          required: true
          description: A mesh address, or a host name, ID or key prefix.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/ExplainView"}}}
        default:
          description: Failure, PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/addresses/{container}/{interface}:
    put:
      summary: Allocate an address for an interface. Repeating the request returns the same address
      parameters:
        - name: container
          in: path
          required: true
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: interface
          in: path
          required: true
          schema: {type: string, minLength: 1, maxLength: 4096}
      requestBody:
        required: false
        content: {application/json: {schema: {type: object, required: [], properties: {}}}}
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/AddressesView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      summary: Release one address of an interface, or all
      parameters:
        - name: container
          in: path
          required: true
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: interface
          in: path
          required: true
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: address
          in: query
          required: false
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {type: object, properties: {done: {const: true}}, required: [done]}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/names:
    get:
      summary: List the DNS names of all hosts' containers, and the state of this host's DNS server
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/NamesView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    post:
      summary: Add a DNS name for a container or for addresses
      requestBody:
        required: false
        content: {application/json: {schema: {$ref: "#/components/schemas/NameRequest"}}}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string, description: Such as `db.weave.internal`.}
                  network:
                    type: string
                    description: The separate network whose containers can resolve the name. Absent for the default network.
                  addresses:
                    type: array
                    items: {type: string}
                    description: The name's addresses. Empty if the container is stopped.
                  services:
                    type: object
                    propertyNames: {type: string}
                    additionalProperties: {type: integer}
                    description: The port of each service. Keys have the form `_http._tcp`.
                  alias: {type: boolean, description: The name is an alias of the container. Reverse lookups omit it.}
                  unhealthy:
                    type: boolean
                    description: The container's health check has not passed. Its addresses are used only if no healthy container has the
                      name.
                  stopping:
                    type: boolean
                    description: The container is a service's replica, and has received its stop signal.
                  service:
                    type: boolean
                    description: The container declares the name as a service. `GET /v1/services` has the service's address.
                  owner:
                    type: string
                    description: A container's ID, `weave:expose` for the host itself, `weave:route` for a name in a route's approval, or
                      `weave:extern` for anything else.
                  warnings: {type: array, items: {type: string}}
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [name, addresses, services, owner, warnings, changed]
        default:
          description: Failure, NAME_INVALID, NAME_REFUSED, CONTAINER_UNKNOWN
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      summary: Remove names that this host published, by container, name or address
      parameters:
        - name: container
          in: query
          required: false
          description: As in `POST /v1/containers`, or `weave:extern` for the names that belong to no container. If absent, the
            request applies to the latter, and to every container to which a user has given `name`.
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: name
          in: query
          required: false
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: addresses
          in: query
          required: false
          description: Only these addresses of the names.
          schema:
            type: array
            items: {type: string, minLength: 1, maxLength: 4096}
            maxItems: 1000
            default: []
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/names/lookup:
    post:
      summary: Get the addresses that mesh DNS returns when a container resolves a name
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                name: {type: string, minLength: 1, maxLength: 4096}
                from: {type: string, minLength: 1, maxLength: 4096, description: An address of the container.}
                networks:
                  type: array
                  items: {type: string, minLength: 1, maxLength: 4096}
                  maxItems: 1000
                  description: The client's networks, unless `from` is a known container.
              required: [name, networks]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {addresses: {type: array, items: {type: string}}}
                required: [addresses]
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/names/approvals:
    put:
      summary: Allow a host to publish a name as a wildcard, or with addresses outside the mesh
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/NameApprovalRequest"}}}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, NAME_INVALID, NOT_AN_ADMIN, PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      summary: Revoke a name's approval
      parameters:
        - name: name
          in: query
          required: true
          description: "`printer`, `*.apps` or `printer.weave.internal`."
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: host
          in: query
          required: true
          description: The name or ID of the host that may publish the name.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, NAME_INVALID, NAME_UNKNOWN, NOT_AN_ADMIN, PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/policy:
    get:
      summary: Get the policies, with the containers that they match and the connections that each rule allowed on this host
      parameters:
        - name: policy
          in: query
          required: false
          description: "Lists the matching containers of this policy: `namespace/name`, or a name."
          schema: {type: string}
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/PolicyStatusView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/policy/ends:
    get:
      summary: Find the addresses and names of a connection's two ends, for `POST /v1/decisions`
      parameters:
        - name: from
          in: query
          required: true
          description: An address, a host's name, or a container or pod as `name` or `namespace/name`.
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: to
          in: query
          required: true
          description: An address, a host's name, or a container or pod as `name` or `namespace/name`.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/NamedEndsView"}}}
        default:
          description: Failure, POLICY_POD_NOT_FOUND
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/policy/objects:
    post:
      summary: Apply policies and namespace labels to all containers in the mesh other than pods
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                manifests:
                  type: array
                  items: {}
                  description: NetworkPolicy, ClusterNetworkPolicy and Namespace objects of Kubernetes.
                removed:
                  type: array
                  items:
                    type: object
                    properties:
                      namespace: {type: string, minLength: 1, maxLength: 4096}
                      name: {type: string, minLength: 1, maxLength: 4096}
                    required: [name]
                  description: The policies to remove. A ClusterNetworkPolicy has no namespace.
                  default: []
                approveHosts:
                  type: boolean
                  description: Approve the members whose names a policy grants access to for the first time.
                  default: true
                allowOutdated:
                  type: boolean
                  description: Make the change even if some members are below the required feature level. Those hosts will block all
                    traffic that the change could affect.
                  default: false
              required: [manifests]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  warnings:
                    type: array
                    items: {type: string}
                    description: The hosts that have no access until an admin approves them.
                  applied:
                    type: array
                    items:
                      type: object
                      properties:
                        namespace: {type: string, description: Empty for a ClusterNetworkPolicy.}
                        name: {type: string}
                        selected: {type: integer, description: The number of the mesh's containers that the policy selects.}
                        labels:
                          type: array
                          items: {type: string}
                          description: Labels with which the policy would select a container, as `key=value`. `VALUE` stands for any value.
                      required: [namespace, name, selected, labels]
                  changed: {type: boolean, description: False if nothing needed to change.}
                required: [applied, changed]
        default:
          description: Failure, POLICY_INVALID, HOSTS_OUTDATED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/plan:
    post:
      summary: List the recorded connections on all hosts that the given operations would deny or allow, without running the
        operations
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                operations:
                  type: array
                  items:
                    type: object
                    properties:
                      route:
                        type: string
                        minLength: 1
                        maxLength: 4096
                        description: An operation of this API, such as `POST /v1/policy/objects`.
                      request: {description: "Its request, including its path parameters."}
                    required: [route, request]
                  description: The operations, in the order in which they would run on this host.
              required: [operations]
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  hosts:
                    type: array
                    items:
                      type: object
                      properties:
                        id: {type: string, description: The ID of the host that recorded the flows.}
                        name: {type: string}
                        state:
                          enum: [answered, silent, off, refused]
                          type: string
                          description: "silent: the host is down, or its response was incomplete; off: flow counting is disabled; refused: only an
                            admin may read another host's flows. In these cases the other fields are empty."
                        watchedMs:
                          type: integer
                          description: The period that the history covers, at most a week. Periods in which the router was not counting flows are
                            excluded.
                        incomplete:
                          type: array
                          items: {type: string}
                          description: Why connections may be missing, one sentence per reason. Empty if none is missing.
                      required: [id, name, state, watchedMs, incomplete]
                    description: The hosts that were asked for their records, this host first.
                  recorded:
                    type: integer
                    description: The number of distinct connections in the records, including failed attempts.
                  denied:
                    type: array
                    items:
                      type: object
                      properties:
                        from:
                          type: object
                          properties:
                            type:
                              enum: [container, host, route, name, internet]
                              type: string
                              description: "container: a container or pod; route: an address in a routed network or behind a LAN port, or another
                                private address without a name; name: an outside address that the client resolved for a
                                DNS name, or the name in a query; internet: a public address without a name, or all
                                external clients of a published port."
                            address:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The address of this end of the flow; the latest one, if it had several. Null for external clients of a
                                published port, and for the name in a query.
                            name:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The name of the container or host when the flow began, or the DNS name.
                            ended: {type: boolean, description: Whether the container has lost the address since the flow began.}
                          required: [type, address, name]
                        to:
                          type: object
                          properties:
                            type:
                              enum: [container, host, route, name, internet]
                              type: string
                              description: "container: a container or pod; route: an address in a routed network or behind a LAN port, or another
                                private address without a name; name: an outside address that the client resolved for a
                                DNS name, or the name in a query; internet: a public address without a name, or all
                                external clients of a published port."
                            address:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The address of this end of the flow; the latest one, if it had several. Null for external clients of a
                                published port, and for the name in a query.
                            name:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The name of the container or host when the flow began, or the DNS name.
                            ended: {type: boolean, description: Whether the container has lost the address since the flow began.}
                          required: [type, address, name]
                        protocol: {type: string, description: "The protocol, as in `FlowView`."}
                        port: {anyOf: [{type: integer}, {type: "null"}]}
                        lastMs: {type: number, description: Milliseconds since the connection's last packet.}
                        partly:
                          type: boolean
                          description: The client represents all external clients of a published port, and only some of their possible addresses
                            are affected.
                        reason:
                          enum:
                            [
                              policy_egress,
                              policy_ingress,
                              egress_label,
                              labels_unknown,
                              spoofed,
                              forged_source,
                              isolated,
                              not_exposed,
                              no_gateway,
                              private_client,
                              local_only,
                              loop,
                              confined,
                              no_route,
                              no_return_route,
                              no_address,
                              no_receiver,
                              host_facts,
                              enforcement,
                              cluster_policies,
                              lan_port
                            ]
                          type: string
                          description: "A code of `POST /v1/decisions`: why the connection is denied or its verdict is unknown. For a connection
                            that becomes allowed, why it was denied."
                        sentence: {type: string, description: A human-readable reason.}
                        policies:
                          type: array
                          items: {type: string}
                          description: The policies that deny the connection, or that denied it if it becomes allowed.
                      required: [from, to, protocol, port, lastMs, partly, reason, sentence, policies]
                    description: Previously successful connections that the change would deny.
                  allowed:
                    type: array
                    items:
                      type: object
                      properties:
                        from:
                          type: object
                          properties:
                            type:
                              enum: [container, host, route, name, internet]
                              type: string
                              description: "container: a container or pod; route: an address in a routed network or behind a LAN port, or another
                                private address without a name; name: an outside address that the client resolved for a
                                DNS name, or the name in a query; internet: a public address without a name, or all
                                external clients of a published port."
                            address:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The address of this end of the flow; the latest one, if it had several. Null for external clients of a
                                published port, and for the name in a query.
                            name:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The name of the container or host when the flow began, or the DNS name.
                            ended: {type: boolean, description: Whether the container has lost the address since the flow began.}
                          required: [type, address, name]
                        to:
                          type: object
                          properties:
                            type:
                              enum: [container, host, route, name, internet]
                              type: string
                              description: "container: a container or pod; route: an address in a routed network or behind a LAN port, or another
                                private address without a name; name: an outside address that the client resolved for a
                                DNS name, or the name in a query; internet: a public address without a name, or all
                                external clients of a published port."
                            address:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The address of this end of the flow; the latest one, if it had several. Null for external clients of a
                                published port, and for the name in a query.
                            name:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The name of the container or host when the flow began, or the DNS name.
                            ended: {type: boolean, description: Whether the container has lost the address since the flow began.}
                          required: [type, address, name]
                        protocol: {type: string, description: "The protocol, as in `FlowView`."}
                        port: {anyOf: [{type: integer}, {type: "null"}]}
                        lastMs: {type: number, description: Milliseconds since the connection's last packet.}
                        partly:
                          type: boolean
                          description: The client represents all external clients of a published port, and only some of their possible addresses
                            are affected.
                        reason:
                          enum:
                            [
                              policy_egress,
                              policy_ingress,
                              egress_label,
                              labels_unknown,
                              spoofed,
                              forged_source,
                              isolated,
                              not_exposed,
                              no_gateway,
                              private_client,
                              local_only,
                              loop,
                              confined,
                              no_route,
                              no_return_route,
                              no_address,
                              no_receiver,
                              host_facts,
                              enforcement,
                              cluster_policies,
                              lan_port
                            ]
                          type: string
                          description: "A code of `POST /v1/decisions`: why the connection is denied or its verdict is unknown. For a connection
                            that becomes allowed, why it was denied."
                        sentence: {type: string, description: A human-readable reason.}
                        policies:
                          type: array
                          items: {type: string}
                          description: The policies that deny the connection, or that denied it if it becomes allowed.
                      required: [from, to, protocol, port, lastMs, partly, reason, sentence, policies]
                    description: Currently denied connections and attempts that the change would allow.
                  unknown:
                    type: array
                    items:
                      type: object
                      properties:
                        from:
                          type: object
                          properties:
                            type:
                              enum: [container, host, route, name, internet]
                              type: string
                              description: "container: a container or pod; route: an address in a routed network or behind a LAN port, or another
                                private address without a name; name: an outside address that the client resolved for a
                                DNS name, or the name in a query; internet: a public address without a name, or all
                                external clients of a published port."
                            address:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The address of this end of the flow; the latest one, if it had several. Null for external clients of a
                                published port, and for the name in a query.
                            name:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The name of the container or host when the flow began, or the DNS name.
                            ended: {type: boolean, description: Whether the container has lost the address since the flow began.}
                          required: [type, address, name]
                        to:
                          type: object
                          properties:
                            type:
                              enum: [container, host, route, name, internet]
                              type: string
                              description: "container: a container or pod; route: an address in a routed network or behind a LAN port, or another
                                private address without a name; name: an outside address that the client resolved for a
                                DNS name, or the name in a query; internet: a public address without a name, or all
                                external clients of a published port."
                            address:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The address of this end of the flow; the latest one, if it had several. Null for external clients of a
                                published port, and for the name in a query.
                            name:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The name of the container or host when the flow began, or the DNS name.
                            ended: {type: boolean, description: Whether the container has lost the address since the flow began.}
                          required: [type, address, name]
                        protocol: {type: string, description: "The protocol, as in `FlowView`."}
                        port: {anyOf: [{type: integer}, {type: "null"}]}
                        lastMs: {type: number, description: Milliseconds since the connection's last packet.}
                        partly:
                          type: boolean
                          description: The client represents all external clients of a published port, and only some of their possible addresses
                            are affected.
                        reason:
                          enum:
                            [
                              policy_egress,
                              policy_ingress,
                              egress_label,
                              labels_unknown,
                              spoofed,
                              forged_source,
                              isolated,
                              not_exposed,
                              no_gateway,
                              private_client,
                              local_only,
                              loop,
                              confined,
                              no_route,
                              no_return_route,
                              no_address,
                              no_receiver,
                              host_facts,
                              enforcement,
                              cluster_policies,
                              lan_port
                            ]
                          type: string
                          description: "A code of `POST /v1/decisions`: why the connection is denied or its verdict is unknown. For a connection
                            that becomes allowed, why it was denied."
                        sentence: {type: string, description: A human-readable reason.}
                        policies:
                          type: array
                          items: {type: string}
                          description: The policies that deny the connection, or that denied it if it becomes allowed.
                      required: [from, to, protocol, port, lastMs, partly, reason, sentence, policies]
                    description: The connections on which the change may have an effect, but whose verdict is unknown.
                  stillDenied:
                    type: array
                    items:
                      type: object
                      properties:
                        from:
                          type: object
                          properties:
                            type:
                              enum: [container, host, route, name, internet]
                              type: string
                              description: "container: a container or pod; route: an address in a routed network or behind a LAN port, or another
                                private address without a name; name: an outside address that the client resolved for a
                                DNS name, or the name in a query; internet: a public address without a name, or all
                                external clients of a published port."
                            address:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The address of this end of the flow; the latest one, if it had several. Null for external clients of a
                                published port, and for the name in a query.
                            name:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The name of the container or host when the flow began, or the DNS name.
                            ended: {type: boolean, description: Whether the container has lost the address since the flow began.}
                          required: [type, address, name]
                        to:
                          type: object
                          properties:
                            type:
                              enum: [container, host, route, name, internet]
                              type: string
                              description: "container: a container or pod; route: an address in a routed network or behind a LAN port, or another
                                private address without a name; name: an outside address that the client resolved for a
                                DNS name, or the name in a query; internet: a public address without a name, or all
                                external clients of a published port."
                            address:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The address of this end of the flow; the latest one, if it had several. Null for external clients of a
                                published port, and for the name in a query.
                            name:
                              anyOf: [{type: string}, {type: "null"}]
                              description: The name of the container or host when the flow began, or the DNS name.
                            ended: {type: boolean, description: Whether the container has lost the address since the flow began.}
                          required: [type, address, name]
                        protocol: {type: string, description: "The protocol, as in `FlowView`."}
                        port: {anyOf: [{type: integer}, {type: "null"}]}
                        lastMs: {type: number, description: Milliseconds since the connection's last packet.}
                        partly:
                          type: boolean
                          description: The client represents all external clients of a published port, and only some of their possible addresses
                            are affected.
                        reason:
                          enum:
                            [
                              policy_egress,
                              policy_ingress,
                              egress_label,
                              labels_unknown,
                              spoofed,
                              forged_source,
                              isolated,
                              not_exposed,
                              no_gateway,
                              private_client,
                              local_only,
                              loop,
                              confined,
                              no_route,
                              no_return_route,
                              no_address,
                              no_receiver,
                              host_facts,
                              enforcement,
                              cluster_policies,
                              lan_port
                            ]
                          type: string
                          description: "A code of `POST /v1/decisions`: why the connection is denied or its verdict is unknown. For a connection
                            that becomes allowed, why it was denied."
                        sentence: {type: string, description: A human-readable reason.}
                        policies:
                          type: array
                          items: {type: string}
                          description: The policies that deny the connection, or that denied it if it becomes allowed.
                      required: [from, to, protocol, port, lastMs, partly, reason, sentence, policies]
                    description: Previously successful connections that are denied with or without the change.
                  unchecked:
                    type: array
                    items: {type: integer}
                    description: The zero-based indexes of the operations whose effect cannot be predicted.
                required: [hosts, recorded, denied, allowed, unknown, stillDenied, unchecked]
        default:
          description: Failure, POLICY_INVALID, PEER_UNKNOWN, PEER_AMBIGUOUS
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/policy/changes:
    post:
      summary: Compare manifests with the stored policies and namespaces. Changes nothing
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                manifests: {type: array, items: {}, description: As for `POST /v1/policy/objects`., default: []}
                removed:
                  type: array
                  items:
                    type: object
                    properties:
                      namespace: {type: string, minLength: 1, maxLength: 4096}
                      name: {type: string, minLength: 1, maxLength: 4096}
                    required: [name]
                  description: The policies to remove. A ClusterNetworkPolicy has no namespace.
                  default: []
              required: []
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  changes:
                    type: array
                    items:
                      type: object
                      properties:
                        id:
                          type: string
                          description: "`policy/NAMESPACE/NAME`, `cluster-policy/NAME` or `namespace/NAME`."
                        before:
                          description: The spec of a policy, or the labels of a namespace. Null if the object does not exist.
                        after: {}
                      required: [id, before, after]
                    description: The objects that would change.
                required: [changes]
        default:
          description: Failure, POLICY_INVALID
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/policy/suggestion:
    get:
      summary: Suggest policies that allow the recorded connections on all hosts, and no others
      parameters:
        - name: namespace
          in: query
          required: false
          description: Suggest policies only for services in this namespace. Defaults to all namespaces.
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  hosts:
                    type: array
                    items:
                      type: object
                      properties:
                        id: {type: string, description: The ID of the host that recorded the flows.}
                        name: {type: string}
                        state:
                          enum: [answered, silent, off, refused]
                          type: string
                          description: "silent: the host is down, or its response was incomplete; off: flow counting is disabled; refused: only an
                            admin may read another host's flows. In these cases the other fields are empty."
                        watchedMs:
                          type: integer
                          description: The period that the history covers, at most a week. Periods in which the router was not counting flows are
                            excluded.
                        incomplete:
                          type: array
                          items: {type: string}
                          description: Why connections may be missing, one sentence per reason. Empty if none is missing.
                      required: [id, name, state, watchedMs, incomplete]
                    description: The hosts that were asked for their records, this host first.
                  cluster:
                    anyOf: [{type: string}, {type: "null"}]
                    description: The cluster whose pods the policies are for; apply them with kubectl. Empty if the cluster has no name.
                      Null if the policies are for containers.
                  services:
                    type: array
                    items:
                      type: object
                      properties:
                        namespace: {type: string}
                        name: {type: string, description: "The service's name, derived from the labels of its containers."}
                        hosts:
                          type: array
                          items: {type: string}
                          description: The IDs of the hosts on which it runs or ran.
                        manifests:
                          type: array
                          items: {}
                          description: A NetworkPolicy. If the service's containers used DNS names, it is followed by ClusterNetworkPolicies that
                            accept these names.
                        blocks:
                          type: object
                          propertyNames: {type: string}
                          additionalProperties: {type: string}
                          description: For each `cidr` in the manifests, whose addresses these are.
                        names:
                          type: array
                          items: {type: string}
                          description: The external DNS names to which it connected.
                        egressLabel:
                          anyOf: [{type: string}, {type: "null"}]
                          description: The suggested value of the `weave.egress` label. Null if the service used no DNS name, is a pod, or has
                            peers that the label cannot list.
                        omitted:
                          type: array
                          items:
                            type: object
                            properties:
                              direction: {enum: [ingress, egress], type: string}
                              peer: {type: string, description: A human-readable description of the connection's other end.}
                              protocol: {type: string, description: "The protocol, as in `FlowView`."}
                              port: {anyOf: [{type: integer}, {type: "null"}]}
                              reason:
                                enum: [denied, unanswered, no-port, no-label, no-identity, too-many, existing-policy]
                                type: string
                                description: "denied: a policy denied it; unanswered: the server never replied; no-port: a rule cannot name the
                                  protocol; no-label: no selector distinguishes the peer from other containers;
                                  no-identity: policies do not recognize the peer's address as a container address;
                                  too-many: the policy has no room for it; existing-policy: a rule for it could allow
                                  something that an existing policy denies."
                            required: [direction, peer, protocol, port, reason]
                          description: Recorded flows that the manifests do not allow.
                        limitedBy:
                          type: array
                          items: {type: string}
                          description: The existing policies that caused a rule to be narrowed or omitted.
                      required: [namespace, name, hosts, manifests, blocks, names, egressLabel, omitted, limitedBy]
                  unlabelled:
                    type: array
                    items: {type: string}
                    description: The running containers that get no policy, because no label names their service.
                  otherClusters:
                    type: array
                    items: {type: string}
                    description: The clusters whose pods get no policy, because a file can cover only one policy domain.
                  otherPolicies:
                    type: array
                    items: {type: string}
                    description: The enforced policies that also select these containers and are not replaced.
                required: [hosts, cluster, services, unlabelled, otherClusters, otherPolicies]
        default:
          description: Failure, POLICY_NAMESPACE_UNKNOWN, HOSTS_OUTDATED
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/policy/objects/{namespace}/{name}:
    delete:
      summary: Delete a policy on all hosts in the mesh
      parameters:
        - name: namespace
          in: path
          required: true
          schema: {type: string, minLength: 1, maxLength: 4096}
        - name: name
          in: path
          required: true
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, POLICY_UNKNOWN, POLICY_OF_KUBERNETES
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/policy/cluster-policies/{name}:
    delete:
      summary: Delete a ClusterNetworkPolicy on all hosts in the mesh
      parameters:
        - name: name
          in: path
          required: true
          schema: {type: string, minLength: 1, maxLength: 4096}
      responses:
        "200":
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties: {changed: {type: boolean, description: False if nothing needed to change.}}
                required: [changed]
        default:
          description: Failure, POLICY_UNKNOWN, POLICY_OF_KUBERNETES
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/policy/kubernetes:
    put:
      summary: Replace all objects that policies depend on. They are enforced by the time the router responds
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/PolicyObjectsRequest"}}}
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/PolicyRefusalsView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    patch:
      summary: Change the objects that policies depend on
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/PolicyChangesRequest"}}}
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/PolicyRefusalsView"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/cni:
    post:
      summary: Handle a call from a CNI plugin
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/CniRequest"}}}
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {$ref: "#/components/schemas/CniResult"}}}
        "202":
          description: The plugin must run the program `weave-run` (a header) with CNI_COMMAND `weave-command`, CNI_CONTAINERID
            `weave-container` and CNI_IFNAME `weave-interface`, with this body as its input. Then it repeats the
            request, with the result as `delegated` and the `weave-carried` header as `carried`.
          content: {application/json: {schema: {type: object, properties: {}, required: []}}}
        "422":
          description: The call failed; the body is an error in the format of the CNI specification.
          content: {application/json: {schema: {$ref: "#/components/schemas/CniError"}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/netavark:
    post:
      summary: Handle a call from the podman network plugin, as defined by netavark plugin API 1.0.0
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/NetavarkRequest"}}}
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {type: object, properties: {}, required: []}}}
        "422":
          description: The call failed.
          content:
            application/json: {schema: {type: object, properties: {error: {type: string}}, required: [error]}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /{call}:
    post:
      summary: Handle a Docker remote driver call, such as NetworkDriver.Join
      parameters:
        - name: call
          in: path
          required: true
          schema: {type: string, minLength: 1, maxLength: 4096}
      requestBody:
        required: false
        content: {application/json: {schema: {type: object, required: [], properties: {}}}}
      responses:
        "200":
          description: Success
          content: {application/json: {schema: {type: object, properties: {}, required: []}}}
        default:
          description: Failure
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
components:
  schemas:
    Problem:
      type: object
      required: [type, title, status, detail, code, facts]
      properties:
        type: {type: string, description: "`urn:weave:error:CODE`."}
        title: {type: string}
        status: {type: integer}
        detail: {type: string, description: "What failed, and what to do."}
        code: {type: string, description: A stable error code. See `error.ts` for the meanings.}
        facts: {type: object}
    AddedName:
      type: object
      properties:
        name: {type: string, description: Such as `db.weave.internal`.}
        network:
          type: string
          description: The separate network whose containers can resolve the name. Absent for the default network.
        addresses:
          type: array
          items: {type: string}
          description: The name's addresses. Empty if the container is stopped.
        services:
          type: object
          propertyNames: {type: string}
          additionalProperties: {type: integer}
          description: The port of each service. Keys have the form `_http._tcp`.
        alias: {type: boolean, description: The name is an alias of the container. Reverse lookups omit it.}
        unhealthy:
          type: boolean
          description: The container's health check has not passed. Its addresses are used only if no healthy container has the
            name.
        stopping:
          type: boolean
          description: The container is a service's replica, and has received its stop signal.
        service:
          type: boolean
          description: The container declares the name as a service. `GET /v1/services` has the service's address.
        owner:
          type: string
          description: A container's ID, `weave:expose` for the host itself, `weave:route` for a name in a route's approval, or
            `weave:extern` for anything else.
        warnings: {type: array, items: {type: string}}
      required: [name, addresses, services, owner, warnings]
    AddressesView:
      type: object
      properties:
        container: {type: string}
        interface: {type: string}
        addresses: {type: array, items: {type: string}}
      required: [container, interface, addresses]
    AttachRequest:
      type: object
      properties:
        container:
          type: string
          minLength: 1
          maxLength: 4096
          description: The path or name of a network namespace, a process ID, or an ID or name in podman, Docker or containerd.
        addresses:
          type: array
          items: {type: string, minLength: 1, maxLength: 4096}
          maxItems: 1000
          description: "`10.2.1.3/24` requests exactly this address, `net:10.2.1.0/24` any address of this subnet, and
            `net:default` any address of the network's subnet."
          default: []
        network:
          type: string
          minLength: 1
          maxLength: 4096
          description: "The name of a network; default: `weave`."
        interface:
          type: string
          minLength: 1
          maxLength: 4096
          description: The interface's name inside the container. The default is `ethwe`; in a separate network, the network's
            number is appended.
        mtu: {type: integer, minimum: 576, maximum: 9000}
        allowedAddresses:
          type: array
          items: {type: string, minLength: 1, maxLength: 4096}
          maxItems: 1000
          description: "Additional source addresses that the container may use: `10.2.9.1`, `10.2.9.0/24`, `fd00::/64` or a MAC
            address. If absent, the list is unchanged."
        services:
          type: array
          items: {type: string, minLength: 1, maxLength: 4096}
          maxItems: 1000
          description: The services of which the container is a replica, such as `web`. If absent, the list is unchanged.
        routes:
          type: array
          items: {type: string, minLength: 1, maxLength: 4096}
          maxItems: 1000
          description: "Networks that the container reaches through announced routes: `192.168.5.0/24` or `default`. If absent,
            the list is unchanged."
        namespace:
          type: string
          minLength: 1
          maxLength: 4096
          description: The namespace for policies, initially `default`. If absent, it is unchanged.
        labels:
          type: object
          additionalProperties: {type: string}
          description: Labels for policies, in addition to those in Docker or podman. Policies ignore unlabelled containers from
            other runtimes. If absent, the labels do not change. Weave's own labels, such as `weave.egress`, are
            rejected.
        names:
          type: array
          items: {type: string, minLength: 1, maxLength: 4096}
          maxItems: 1000
          description: DNS names. If absent, the container's name in its runtime is used. If empty, the container has no DNS names.
      required: [container]
    AttachedView:
      type: object
      properties:
        id: {type: string}
        name: {type: string, description: The container's name in Docker or podman.}
        interface: {type: string}
        network:
          type: string
          description: The name of the container's network. Absent for the default network.
        hostInterface:
          anyOf: [{type: string}, {type: "null"}]
          description: The host's end of the interface. Null if the interface no longer exists.
        closed: {type: boolean, description: All traffic is blocked until the container's labels are known.}
        allowlists:
          type: array
          items:
            type: object
            properties:
              scope:
                enum: [container, host, mesh]
                type: string
                description: "`container`: the allowlist of a single container. `host`: a network's allowlist on this host. `mesh`: a
                  network's allowlist on all hosts, signed by an admin."
              name: {type: string, description: The name of the container or of the network.}
            required: [scope, name]
          description: The egress allowlists that restrict the container.
        mac: {anyOf: [{type: string}, {type: "null"}]}
        addresses:
          type: array
          items: {type: string}
          description: Addresses with a prefix length, such as `10.32.0.1/13`.
        ipv6: {type: array, items: {type: string}}
        warnings: {type: array, items: {type: string}}
      required: [id, interface, hostInterface, mac, addresses, ipv6, warnings]
    CniError:
      type: object
      properties:
        cniVersion: {type: string}
        code: {type: integer}
        msg: {type: string}
        details: {type: string}
      required: [cniVersion, code, msg, details]
    CniRequest:
      type: object
      properties:
        plugin: {enum: [weave-net, weave-ipam], type: string}
        command: {type: string, description: CNI_COMMAND.}
        containerId: {type: string}
        netns: {type: string}
        interface: {type: string}
        arguments: {type: string}
        path: {type: string}
        config: {type: string, description: The network configuration from standard input.}
        namespace:
          type: string
          description: A path under /proc at which the plugin holds the container's network namespace open. The router uses it if
            it cannot access the runtime's files.
        namespaceIdentity:
          type: string
          description: The namespace's device and inode numbers. The router checks them, because the process ID in the path may
            refer to a different process in its PID namespace.
        delegated:
          type: object
          properties: {command: {type: string}, status: {type: integer}, output: {type: string}}
          required: [command, status, output]
          description: The result of running the plugin that the last (202) response requested.
        carried: {type: string, description: The value of the `weave-carried` header in the last response.}
      required: [plugin, command, containerId, netns, interface, arguments, path, config]
    CniResult:
      type: object
      properties:
        cniVersion: {type: string}
        interfaces:
          type: array
          items: {type: object, properties: {name: {type: string}}, required: [name]}
        ips:
          type: array
          items: {type: object, properties: {address: {type: string}}, required: [address]}
        routes:
          type: array
          items: {type: object, properties: {dst: {type: string}}, required: [dst]}
        dns: {type: object, properties: {}, required: []}
      required: [cniVersion]
    ConnectionView:
      type: object
      properties:
        remote: {type: string}
        outbound: {type: boolean}
        state:
          enum: [connecting, pending, established, retrying, failed, stale, not-needed]
          type: string
          description: "pending: not yet accepted by both hosts; retrying: the last attempt failed; failed: needs an operator;
            stale: disconnected, but the peer's datapath is responding; not-needed: the target has no free connection,
            and it is reachable through other hosts."
        id: {anyOf: [{type: string}, {type: "null"}]}
        name: {anyOf: [{type: string}, {type: "null"}]}
        oneWay:
          type: boolean
          description: "Connections can be opened in one direction only: from this host if `outbound` is true, otherwise from the
            peer."
        translated: {type: boolean, description: "The host that dialled is behind a NAT, which explains `oneWay`."}
        clockAheadMs: {anyOf: [{type: integer}, {type: "null"}], description: The peer's clock minus this host's.}
        reason:
          type: string
          description: Why the connection failed or was rejected. Empty if the reason is unknown.
        reasonCode:
          anyOf: [{type: string}, {type: "null"}]
          description: The code of `reason`, such as `self` or `unreachable`; null without a reason.
        reasonAgeMs:
          anyOf: [{type: integer}, {type: "null"}]
          description: Time since that failure; null without a reason.
        retryInMs: {anyOf: [{type: number}, {type: "null"}]}
        rttMicros: {anyOf: [{type: number}, {type: "null"}]}
      required:
        [
          remote,
          outbound,
          state,
          id,
          name,
          oneWay,
          translated,
          clockAheadMs,
          reason,
          reasonCode,
          reasonAgeMs,
          retryInMs,
          rttMicros
        ]
    ContainerView:
      type: object
      properties:
        id: {type: string}
        name: {type: string, description: The container's name in Docker or podman.}
        interface: {type: string}
        network:
          type: string
          description: The name of the container's network. Absent for the default network.
        hostInterface:
          anyOf: [{type: string}, {type: "null"}]
          description: The host's end of the interface. Null if the interface no longer exists.
        closed: {type: boolean, description: All traffic is blocked until the container's labels are known.}
        allowlists:
          type: array
          items:
            type: object
            properties:
              scope:
                enum: [container, host, mesh]
                type: string
                description: "`container`: the allowlist of a single container. `host`: a network's allowlist on this host. `mesh`: a
                  network's allowlist on all hosts, signed by an admin."
              name: {type: string, description: The name of the container or of the network.}
            required: [scope, name]
          description: The egress allowlists that restrict the container.
        mac: {anyOf: [{type: string}, {type: "null"}]}
        addresses:
          type: array
          items: {type: string}
          description: Addresses with a prefix length, such as `10.32.0.1/13`.
        ipv6: {type: array, items: {type: string}}
      required: [id, interface, hostInterface, mac, addresses, ipv6]
    DatapathPeerView:
      type: object
      properties:
        id: {type: string}
        name: {type: string}
        path:
          enum: [fast, sleeve, relay, idle, none]
          type: string
          description: "As in `PathView`; idle: the first packet opens a path; none: no path works."
        via: {anyOf: [{type: string}, {type: "null"}], description: The relay.}
        why: {type: string, description: Why this path was chosen.}
        suite:
          anyOf: [{type: string}, {type: "null"}]
          description: "The cipher of the session; null: there is no session."
        refusal:
          anyOf: [{enum: [no-common-suite], type: string}, {type: "null"}]
          description: Why the hosts cannot negotiate a session.
        mtu:
          anyOf: [{type: integer}, {type: "null"}]
          description: The size in bytes of the largest datagram to the peer or its relay, including its IP header.
        mtuState:
          anyOf: [{type: string}, {type: "null"}]
          description: "The state of path MTU discovery: `base` (not probed yet, 1,280 bytes), `searching` or `complete`."
        rttMicros: {anyOf: [{type: number}, {type: "null"}]}
        echoMs:
          anyOf: [{type: number}, {type: "null"}]
          description: Milliseconds since the peer last answered a direct probe.
        candidates:
          type: array
          items: {$ref: "#/components/schemas/PathView"}
          description: "All paths: the fast path, direct paths and relayed paths."
        framesIn: {type: integer}
        framesOut: {type: integer}
        bytesIn: {type: integer}
        bytesOut: {type: integer}
        relayed: {type: integer, description: Datagrams that this host relayed to the peer.}
        relayedBytes: {type: integer}
        relayedForBytes: {type: integer, description: Bytes that this host relayed for the peer.}
        probes: {type: integer, description: Heartbeats that probed the direct path.}
        probesLost: {type: integer, description: Probes that were still unanswered when the next one was due.}
        drops:
          type: object
          propertyNames: {type: string}
          additionalProperties: {type: number}
          description: Dropped packets from or to the peer, by reason.
        fast:
          anyOf: [{$ref: "#/components/schemas/FastTrafficView"}, {type: "null"}]
          description: The traffic on the kernel's fast path, which the other counters exclude. Null if the kernel carries nothing.
      required:
        [
          id,
          name,
          path,
          via,
          why,
          suite,
          refusal,
          mtu,
          mtuState,
          rttMicros,
          echoMs,
          candidates,
          framesIn,
          framesOut,
          bytesIn,
          bytesOut,
          relayed,
          relayedBytes,
          relayedForBytes,
          probes,
          probesLost,
          drops,
          fast
        ]
    DatapathView:
      type: object
      properties:
        running: {type: boolean}
        pid: {anyOf: [{type: integer}, {type: "null"}]}
        starts: {type: integer, description: How many times this router has started the process.}
        macs: {type: integer}
        drops:
          type: object
          propertyNames: {type: string}
          additionalProperties: {type: number}
          description: Packets that weave's rules, programs, queues and datapath process dropped, by reason.
        floodFilter:
          type: object
          properties:
            mode: {enum: [nftables, xdp, off], type: string, description: The value of --flood-filter.}
            xdpInterfaces: {type: array, items: {type: string}, description: The interfaces that run the XDP program.}
            problem:
              anyOf: [{type: string}, {type: "null"}]
              description: Why the filter, or its XDP program, is not running.
            flooded:
              type: array
              items: {type: string}
              description: This host's addresses that unknown senders flooded within the last ten seconds.
            dropped: {type: integer, description: Packets from unknown senders that the filter dropped.}
          required: [mode, xdpInterfaces, problem, flooded, dropped]
        suites:
          type: array
          items: {type: string}
          description: The ciphers that this host accepts, best first.
        cryptoLibrary:
          anyOf: [{type: string}, {type: "null"}]
          description: "The library for AES-256-GCM and ChaCha20-Poly1305: BoringSSL or OpenSSL; null: the process is not running."
        relayKbits:
          anyOf: [{type: integer}, {type: "null"}]
          description: "The limit for relayed traffic, in kilobits per second; 0: no relaying; null: no limit."
        totals: {type: object, propertyNames: {type: string}, additionalProperties: {type: number}}
        peers: {type: array, items: {$ref: "#/components/schemas/DatapathPeerView"}}
      required: [running, pid, starts, macs, drops, floodFilter, suites, cryptoLibrary, relayKbits, totals, peers]
    DetachRequest:
      type: object
      properties:
        container:
          type: string
          minLength: 1
          maxLength: 4096
          description: The container, as in `POST /v1/containers`, or a prefix of its recorded ID.
        interface: {type: string, minLength: 1, maxLength: 4096, description: Only this interface.}
        network:
          type: string
          minLength: 1
          maxLength: 4096
          description: Only the interfaces on this network.
      required: [container]
    DetachedView:
      type: object
      properties:
        id: {type: string}
        interface: {type: string}
        released: {type: array, items: {type: string}, description: The addresses that were released.}
      required: [id, interface, released]
    EventView:
      type: object
      properties:
        time: {type: integer, description: Unix time in milliseconds.}
        level: {enum: [debug, info, warn, error], type: string}
        name: {type: string, description: "The event's name as in the log, such as `connection-up`."}
        facts:
          type: object
          propertyNames: {type: string}
          additionalProperties: {anyOf: [{type: string}, {type: number}, {type: boolean}]}
      required: [time, level, name, facts]
    ExplainRequest:
      type: object
      properties:
        about:
          type: string
          minLength: 1
          maxLength: 4096
          description: A mesh address, or a host name, ID or key prefix.
      required: [about]
    ExplainView:
      type: object
      properties:
        sentence: {type: string, description: A one-sentence summary.}
        todo:
          type: array
          items: {type: string}
          description: Suggested actions for an operator, one sentence each.
        address:
          anyOf:
            - type: object
              properties:
                address: {type: string}
                inRange:
                  type: boolean
                  description: Whether the address is in the mesh's range. False while the mesh has no ring.
                state: {enum: [here, elsewhere, withheld, quarantined, free], type: string}
                container:
                  anyOf:
                    - type: object
                      properties: {id: {type: string}, interface: {type: string}}
                      required: [id, interface]
                    - {type: "null"}
                  description: The container on this host that has the address.
                reportedUsedBy:
                  type: array
                  items:
                    type: object
                    properties: {id: {type: string}, name: {type: string}}
                    required: [id, name]
                  description: Hosts that report a container with the address.
                claims:
                  type: array
                  items:
                    type: object
                    properties:
                      id: {type: string}
                      name: {type: string}
                      self: {type: boolean}
                      range: {type: string, description: Such as `10.32.0.0-10.35.255.255`.}
                      origin: {type: string, description: A sentence that explains how the host acquired the range.}
                    required: [id, name, self, range, origin]
                  description: The hosts that claim to own the address. If several do, no host allocates it.
              required: [address, inRange, state, container, reportedUsedBy, claims]
            - {type: "null"}
        peer:
          anyOf:
            - type: object
              properties:
                id: {type: string}
                name: {type: string}
                key: {type: string}
                ranges:
                  type: array
                  items: {type: string}
                  description: The ranges that the host owns, except disputed ranges.
                addresses: {type: integer}
              required: [id, name, key, ranges, addresses]
            - {type: "null"}
      required: [sentence, todo, address, peer]
    ExposeRequest:
      type: object
      properties:
        addresses:
          type: array
          items: {type: string, minLength: 1, maxLength: 4096}
          maxItems: 1000
          description: "`10.2.1.3/24` requests exactly this address, `net:10.2.1.0/24` any address of this subnet, and
            `net:default` any address of the network's subnet."
          default: []
        network:
          type: string
          minLength: 1
          maxLength: 4096
          description: "The name of a network; default: `weave`."
        name:
          type: string
          minLength: 1
          maxLength: 4096
          description: The DNS name of the addresses. If absent, they keep their current name, which defaults to the host's name.
        from:
          type: array
          items: {type: string, minLength: 1, maxLength: 4096}
          maxItems: 1000
          description: Interfaces (`eth1`) and subnets (`192.168.5.0/24`) whose machines may connect to containers through this
            host. On the default network, machines behind a listed interface also use this host's routes. If absent, the
            list does not change.
      required: []
    ExposedView:
      type: object
      properties: {addresses: {type: array, items: {type: string}}}
      required: [addresses]
    ExposureView:
      type: object
      properties:
        addresses: {type: array, items: {type: string}}
        name: {anyOf: [{type: string}, {type: "null"}], description: The full DNS name of the addresses.}
        from:
          type: array
          items: {type: string}
          description: The interfaces and networks that may connect to containers through this host.
        warnings: {type: array, items: {type: string}}
      required: [addresses, name, from, warnings]
    FastTrafficView:
      type: object
      properties:
        bytesIn:
          anyOf: [{type: integer}, {type: "null"}]
          description: Bytes received since the two hosts last negotiated the fast path.
        bytesOut: {anyOf: [{type: integer}, {type: "null"}]}
        probes: {type: integer}
        probesLost: {type: integer}
        rttMicros: {anyOf: [{type: number}, {type: "null"}]}
      required: [bytesIn, bytesOut, probes, probesLost, rttMicros]
    FlowEndView:
      type: object
      properties:
        type:
          enum: [container, host, route, name, internet]
          type: string
          description: "container: a container or pod; route: an address in a routed network or behind a LAN port, or another
            private address without a name; name: an outside address that the client resolved for a DNS name, or the
            name in a query; internet: a public address without a name, or all external clients of a published port."
        address:
          anyOf: [{type: string}, {type: "null"}]
          description: The address of this end of the flow; the latest one, if it had several. Null for external clients of a
            published port, and for the name in a query.
        name:
          anyOf: [{type: string}, {type: "null"}]
          description: The name of the container or host when the flow began, or the DNS name.
        host:
          anyOf: [{type: string}, {type: "null"}]
          description: The ID of the host, or of the container's host.
        ended: {type: boolean, description: Whether the container has lost the address since the flow began.}
        services:
          type: array
          items: {type: string}
          description: "For the `to` end: the services of which it is a replica. The client may have used a service address or the
            replica's own. Absent on the map."
        networks:
          type: array
          items: {type: integer}
          description: The numbers of the container's separate networks. Only its own host records them.
        namespace:
          type: string
          description: This and the following fields describe a container as policies saw it when the flow began. They are absent
            if policies could not select it, and on the map.
        labels:
          type: object
          additionalProperties: {type: string}
          description: The container's labels, including `weave.host` or `weave.cluster`.
        resolvers:
          type: array
          items: {type: string}
          description: The container's DNS servers, which policies always let it query.
        cluster: {type: string, description: The cluster of a pod.}
        namespaceLabels:
          type: object
          additionalProperties: {type: string}
          description: The labels of a pod's namespace.
        ports:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              protocol: {enum: [TCP, UDP, SCTP], type: string}
              port: {type: integer}
            required: [name, protocol, port]
          description: The named ports of a pod.
      required: [type, address, name, host]
    FlowRecordView:
      type: object
      properties:
        id: {type: string, description: The ID of the host that recorded the flows.}
        name: {type: string}
        state:
          enum: [answered, silent, off, refused]
          type: string
          description: "silent: the host is down, or its response was incomplete; off: flow counting is disabled; refused: only an
            admin may read another host's flows. In these cases the other fields are empty."
        watchedMs:
          type: integer
          description: The period that the history covers, at most a week. Periods in which the router was not counting flows are
            excluded.
        incomplete:
          type: array
          items: {type: string}
          description: Why connections may be missing, one sentence per reason. Empty if none is missing.
        flows:
          type: array
          items:
            type: object
            properties:
              from:
                type: object
                properties:
                  type:
                    enum: [container, host, route, name, internet]
                    type: string
                    description: "container: a container or pod; route: an address in a routed network or behind a LAN port, or another
                      private address without a name; name: an outside address that the client resolved for a DNS name,
                      or the name in a query; internet: a public address without a name, or all external clients of a
                      published port."
                  address:
                    anyOf: [{type: string}, {type: "null"}]
                    description: The address of this end of the flow; the latest one, if it had several. Null for external clients of a
                      published port, and for the name in a query.
                  name:
                    anyOf: [{type: string}, {type: "null"}]
                    description: The name of the container or host when the flow began, or the DNS name.
                  host:
                    anyOf: [{type: string}, {type: "null"}]
                    description: The ID of the host, or of the container's host.
                  ended: {type: boolean, description: Whether the container has lost the address since the flow began.}
                  services:
                    type: array
                    items: {type: string}
                    description: "For the `to` end: the services of which it is a replica. The client may have used a service address or the
                      replica's own. Absent on the map."
                  networks:
                    type: array
                    items: {type: integer}
                    description: The numbers of the container's separate networks. Only its own host records them.
                  namespace:
                    type: string
                    description: This and the following fields describe a container as policies saw it when the flow began. They are absent
                      if policies could not select it, and on the map.
                  labels:
                    type: object
                    additionalProperties: {type: string}
                    description: The container's labels, including `weave.host` or `weave.cluster`.
                  resolvers:
                    type: array
                    items: {type: string}
                    description: The container's DNS servers, which policies always let it query.
                  cluster: {type: string, description: The cluster of a pod.}
                  namespaceLabels:
                    type: object
                    additionalProperties: {type: string}
                    description: The labels of a pod's namespace.
                  ports:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        protocol: {enum: [TCP, UDP, SCTP], type: string}
                        port: {type: integer}
                      required: [name, protocol, port]
                    description: The named ports of a pod.
                required: [type, address, name, host]
                description: The end that started the flow, as far as the router knows.
              to: {$ref: "#/components/schemas/FlowEndView"}
              protocol:
                type: string
                description: "`tcp`, `udp`, `sctp`, `icmp`, `icmpv6`, or the protocol's number. `dns`: a query that an allowlist denied,
                  or, in the weekly record, a name that was resolved."
              port:
                anyOf: [{type: integer}, {type: "null"}]
                description: The destination port, at the `to` end.
              firstMs: {type: number, description: "Milliseconds since the flow's first packet, rounded to a minute."}
              lastMs: {type: number}
              verdict:
                enum: [allowed, denied, unknown]
                type: string
                description: The verdict when the flow began. A flow that received a reply is `allowed`. `unknown` means that it
                  received no reply, and only another host can tell whether it was allowed.
              reason:
                enum:
                  [
                    policy_egress,
                    policy_ingress,
                    egress_label,
                    labels_unknown,
                    spoofed,
                    forged_source,
                    isolated,
                    not_exposed,
                    no_gateway,
                    private_client,
                    local_only,
                    loop,
                    confined,
                    no_route,
                    no_return_route,
                    no_address,
                    no_receiver,
                    host_facts,
                    enforcement,
                    cluster_policies,
                    lan_port
                  ]
                type: string
                description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                  `egress_label`: the sender's allowlist (weave.egress) does not allow it. `labels_unknown`: the
                  container is cut off until its labels are known. `spoofed`: a container used a source address or a
                  role that it was not assigned. `forged_source`: its source address is not valid for that interface or
                  program. `isolated`: the source and destination are on separate networks. `not_exposed`: traffic
                  between the mesh and a host or its other networks requires weave expose or a route. `no_gateway`: no
                  announced route allows it, or a published port or a service has no container. `private_client`: a
                  client of a published port has a private address and needs --masquerade, or has no return route
                  through the interface it arrived on. `local_only`: its protocol or address must stay on one host or
                  link. `loop`: it would loop, or send a tunnel through itself. `confined`: an admin has confined a host
                  to other networks or routes. `no_route`: the sender or its host has no route to the destination.
                  `no_return_route`: the client's packets arrive, but the replies are lost. The server is not protected.
                  `no_address`: the sender has no address in the destination's IP family. `no_receiver`: no container or
                  host has the destination address. `host_facts`: it depends on information that a host has not
                  reported. `enforcement`: a host should deny it, but is not known to enforce the rules.
                  `cluster_policies`: it depends on a Kubernetes cluster whose policies or Services are unknown to this
                  host. `lan_port`: one end may be a device behind a LAN port, and such devices are not listed in any
                  record."
              missing:
                type: array
                items: {$ref: "#/components/schemas/MissingEntryView"}
                description: An item for each allowlist that denied the flow.
              remedy:
                type: string
                description: "For a denied flow without `missing`: what would allow it, if anything."
              policies:
                type: array
                items: {type: string}
                description: The policies that allowed or denied it, as in `weave policy ls`.
              answered:
                type: boolean
                description: Whether the server accepted a TCP connection or, for other protocols, sent a packet back. False if there
                  were only attempts, as in a port scan, or only one-way datagrams.
            required: [from, to, protocol, port, firstMs, lastMs, verdict, policies, answered]
          description: The distinct connections of the host's containers. A connection between two hosts is in the records of both.
      required: [id, name, state, watchedMs, incomplete, flows]
    FlowRecordsRequest:
      type: object
      properties:
        ends:
          type: array
          items: {type: string}
          description: Return only flows with an end that matches one of these strings. An address, or the name of a container,
            host or service, must match exactly. Any other string matches as a substring of a name or address.
        denied:
          type: boolean
          description: Return only denied flows. Flows from the last hour are then listed newest first.
        sinceMs:
          type: integer
          minimum: 0
          description: Only flows that were last seen within this many milliseconds. That time is only known to within a minute,
            so flows that are up to a minute older are included too.
        hosts:
          enum: [self, all]
          type: string
          description: "Whose connection history to list; default: self."
      required: []
    FlowRecordsView:
      type: object
      properties:
        hosts:
          type: array
          items: {$ref: "#/components/schemas/FlowRecordView"}
          description: This host's record comes first.
      required: [hosts]
    FlowView:
      type: object
      properties:
        from:
          type: object
          properties:
            type:
              enum: [container, host, route, name, internet]
              type: string
              description: "container: a container or pod; route: an address in a routed network or behind a LAN port, or another
                private address without a name; name: an outside address that the client resolved for a DNS name, or the
                name in a query; internet: a public address without a name, or all external clients of a published
                port."
            address:
              anyOf: [{type: string}, {type: "null"}]
              description: The address of this end of the flow; the latest one, if it had several. Null for external clients of a
                published port, and for the name in a query.
            name:
              anyOf: [{type: string}, {type: "null"}]
              description: The name of the container or host when the flow began, or the DNS name.
            host:
              anyOf: [{type: string}, {type: "null"}]
              description: The ID of the host, or of the container's host.
            ended: {type: boolean, description: Whether the container has lost the address since the flow began.}
            services:
              type: array
              items: {type: string}
              description: "For the `to` end: the services of which it is a replica. The client may have used a service address or the
                replica's own. Absent on the map."
            networks:
              type: array
              items: {type: integer}
              description: The numbers of the container's separate networks. Only its own host records them.
            namespace:
              type: string
              description: This and the following fields describe a container as policies saw it when the flow began. They are absent
                if policies could not select it, and on the map.
            labels:
              type: object
              additionalProperties: {type: string}
              description: The container's labels, including `weave.host` or `weave.cluster`.
            resolvers:
              type: array
              items: {type: string}
              description: The container's DNS servers, which policies always let it query.
            cluster: {type: string, description: The cluster of a pod.}
            namespaceLabels:
              type: object
              additionalProperties: {type: string}
              description: The labels of a pod's namespace.
            ports:
              type: array
              items:
                type: object
                properties:
                  name: {type: string}
                  protocol: {enum: [TCP, UDP, SCTP], type: string}
                  port: {type: integer}
                required: [name, protocol, port]
              description: The named ports of a pod.
          required: [type, address, name, host]
          description: The end that started the flow, as far as the router knows.
        to: {$ref: "#/components/schemas/FlowEndView"}
        protocol:
          type: string
          description: "`tcp`, `udp`, `sctp`, `icmp`, `icmpv6`, or the protocol's number. `dns`: a query that an allowlist denied,
            or, in the weekly record, a name that was resolved."
        port:
          anyOf: [{type: integer}, {type: "null"}]
          description: The destination port, at the `to` end.
        bytesOut: {type: integer, description: Bytes sent from the `from` end to the `to` end.}
        bytesIn: {type: integer}
        packetsOut: {type: integer}
        packetsIn: {type: integer}
        firstMs: {type: number, description: "Milliseconds since the flow's first packet, rounded to a minute."}
        lastMs: {type: number}
        verdict:
          enum: [allowed, denied, unknown]
          type: string
          description: The verdict when the flow began. A flow that received a reply is `allowed`. `unknown` means that it
            received no reply, and only another host can tell whether it was allowed.
        reason:
          enum:
            [
              policy_egress,
              policy_ingress,
              egress_label,
              labels_unknown,
              spoofed,
              forged_source,
              isolated,
              not_exposed,
              no_gateway,
              private_client,
              local_only,
              loop,
              confined,
              no_route,
              no_return_route,
              no_address,
              no_receiver,
              host_facts,
              enforcement,
              cluster_policies,
              lan_port
            ]
          type: string
          description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
            `egress_label`: the sender's allowlist (weave.egress) does not allow it. `labels_unknown`: the container is
            cut off until its labels are known. `spoofed`: a container used a source address or a role that it was not
            assigned. `forged_source`: its source address is not valid for that interface or program. `isolated`: the
            source and destination are on separate networks. `not_exposed`: traffic between the mesh and a host or its
            other networks requires weave expose or a route. `no_gateway`: no announced route allows it, or a published
            port or a service has no container. `private_client`: a client of a published port has a private address and
            needs --masquerade, or has no return route through the interface it arrived on. `local_only`: its protocol
            or address must stay on one host or link. `loop`: it would loop, or send a tunnel through itself.
            `confined`: an admin has confined a host to other networks or routes. `no_route`: the sender or its host has
            no route to the destination. `no_return_route`: the client's packets arrive, but the replies are lost. The
            server is not protected. `no_address`: the sender has no address in the destination's IP family.
            `no_receiver`: no container or host has the destination address. `host_facts`: it depends on information
            that a host has not reported. `enforcement`: a host should deny it, but is not known to enforce the rules.
            `cluster_policies`: it depends on a Kubernetes cluster whose policies or Services are unknown to this host.
            `lan_port`: one end may be a device behind a LAN port, and such devices are not listed in any record."
        missing:
          type: array
          items: {$ref: "#/components/schemas/MissingEntryView"}
          description: An item for each allowlist that denied the flow.
        remedy:
          type: string
          description: "For a denied flow without `missing`: what would allow it, if anything."
        policies:
          type: array
          items: {type: string}
          description: The policies that allowed or denied it, as in `weave policy ls`.
        answered:
          type: boolean
          description: Whether the server accepted a TCP connection or, for other protocols, sent a packet back. False if there
            were only attempts, as in a port scan, or only one-way datagrams.
      required:
        [
          from,
          to,
          protocol,
          port,
          bytesOut,
          bytesIn,
          packetsOut,
          packetsIn,
          firstMs,
          lastMs,
          verdict,
          policies,
          answered
        ]
    FlowsRequest:
      type: object
      properties:
        ends:
          type: array
          items: {type: string}
          description: Return only flows with an end that matches one of these strings. An address, or the name of a container,
            host or service, must match exactly. Any other string matches as a substring of a name or address.
        denied:
          type: boolean
          description: Return only denied flows. Flows from the last hour are then listed newest first.
        sinceMs:
          type: integer
          minimum: 0
          description: Only flows that were last seen within this many milliseconds. That time is only known to within a minute,
            so flows that are up to a minute older are included too.
      required: []
    FlowsView:
      type: object
      properties:
        flows: {type: array, items: {$ref: "#/components/schemas/FlowView"}}
        omitted: {type: integer, description: Lower-traffic flows that did not fit in the list.}
        missed:
          type: integer
          description: Packets that were not counted, because there were too many flows.
        countedMs:
          type: integer
          description: How long the router has been counting flows, in milliseconds. A restart clears the list, which covers at
            most an hour.
      required: [flows, omitted, missed, countedMs]
    GossipView:
      type: object
      properties:
        quarantined:
          type: object
          propertyNames: {type: string}
          additionalProperties: {type: number}
          description: Invalid records, which the router ignores, by channel.
        refused:
          type: object
          propertyNames: {type: string}
          additionalProperties: {type: number}
          description: Records above the router's limits, by channel. Other hosts will resend them.
        queueBytes: {type: integer}
        slowNeighbours: {type: integer}
        overBudget:
          type: array
          items: {type: string}
          description: The hosts whose messages were delayed in the last minute, because they exceeded a rate limit.
        counters: {type: object, propertyNames: {type: string}, additionalProperties: {type: number}}
      required: [quarantined, refused, queueBytes, slowNeighbours, overBudget, counters]
    HideRequest:
      type: object
      properties:
        addresses:
          type: array
          items: {type: string, minLength: 1, maxLength: 4096}
          maxItems: 1000
          description: "`10.2.1.3/24` requests exactly this address, `net:10.2.1.0/24` any address of this subnet, and
            `net:default` any address of the network's subnet."
          default: []
        network:
          type: string
          minLength: 1
          maxLength: 4096
          description: "The name of a network; default: `weave`."
      required: []
    IpamView:
      type: object
      properties:
        state:
          enum: [idle, awaiting-ring, confirming, ready, quarantined, unconfirmed, left]
          type: string
        detail: {type: string, description: "A one-sentence description of the state, and what to do."}
        missing:
          type: array
          items: {type: string}
          description: The hosts that must respond before the mesh is bootstrapped; at most 16.
        range: {anyOf: [{type: string}, {type: "null"}]}
        mode:
          anyOf: [{enum: [bridged, routed], type: string}, {type: "null"}]
          description: "Whether containers on different hosts share a segment, or are reached by routes; null: there is no ring
            yet."
        defaultSubnet:
          anyOf: [{type: string}, {type: "null"}]
          description: The subnet of containers that do not request a subnet.
        ipv6Prefix: {anyOf: [{type: string}, {type: "null"}]}
        meshId: {anyOf: [{type: string}, {type: "null"}]}
        allocated: {type: integer, description: The number of addresses that this host allocated.}
        takeoverAwaits:
          type: array
          items:
            type: object
            properties: {id: {type: string}, name: {type: string}}
            required: [id, name]
          description: The members that must respond before this admin reclaims the addresses of removed hosts.
        disputed:
          type: array
          items: {type: string}
          description: Ranges that no host allocates from, because the ring's records contradict each other.
        duplicates:
          type: array
          items:
            type: object
            properties:
              address: {type: string}
              hosts:
                type: array
                items:
                  type: object
                  properties: {id: {type: string}, name: {type: string}}
                  required: [id, name]
            required: [address, hosts]
          description: Addresses that are in use by containers on more than one reachable host.
        otherMeshes: {type: array, items: {$ref: "#/components/schemas/OtherMeshView"}}
        owners:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              name: {type: string}
              self: {type: boolean}
              addresses: {type: integer}
              used:
                type: integer
                description: The number of the host's addresses that are in use, according to the ring's records.
              share: {type: number, description: "The host's share of the mesh's range, from 0 to 1."}
              reachable: {type: boolean}
              removed:
                type: boolean
                description: The host was removed. An admin takes over its addresses at the time set in the removal.
            required: [id, name, self, addresses, used, share, reachable, removed]
      required:
        [
          state,
          detail,
          missing,
          range,
          mode,
          defaultSubnet,
          ipv6Prefix,
          meshId,
          allocated,
          takeoverAwaits,
          disputed,
          duplicates,
          otherMeshes,
          owners
        ]
    ListedHostView:
      type: object
      properties:
        id: {type: string}
        name: {type: string}
        downSince:
          anyOf: [{type: integer}, {type: "null"}]
          description: When this router found the listed host's router unreachable, as Unix time in milliseconds. Null if it is
            reachable.
        ephemeral: {type: boolean}
        confined: {type: boolean, description: Whether the host may use only some networks.}
      required: [id, name, downSince, ephemeral, confined]
    MapContainerView:
      type: object
      properties:
        id: {type: string}
        name: {anyOf: [{type: string}, {type: "null"}]}
        addresses: {type: array, items: {type: string}}
        networks: {type: array, items: {type: string}, description: The names of its networks.}
        names: {type: array, items: {type: string}, description: The container's names in the mesh's DNS.}
        health:
          enum: [ok, unhealthy, cut-off, address-lost, unknown]
          type: string
          description: "unhealthy: its health check is failing or has not passed yet; cut-off: its host is dropping its packets;
            address-lost: another host owns one of its addresses; unknown: its host is down."
        bytesIn:
          anyOf: [{type: integer}, {type: "null"}]
          description: Bytes that the container has received on the mesh since it was attached. Null if its host did not report
            them.
        bytesOut: {anyOf: [{type: integer}, {type: "null"}]}
      required: [id, name, addresses, networks, names, health, bytesIn, bytesOut]
    MapHostView:
      type: object
      properties:
        id: {type: string}
        name: {type: string}
        downSince:
          anyOf: [{type: integer}, {type: "null"}]
          description: When this router found the listed host's router unreachable, as Unix time in milliseconds. Null if it is
            reachable.
        ephemeral: {type: boolean}
        confined: {type: boolean, description: Whether the host may use only some networks.}
        state:
          enum: [self, reachable, stale, away]
          type: string
          description: "stale: its router is not responding, but its datapath is."
        underlay: {anyOf: [{type: string}, {type: "null"}]}
        describedMs:
          anyOf: [{type: integer}, {type: "null"}]
          description: Milliseconds since the host last described itself. Null if it never has, in which case `version` and the
            fields after `containers` are empty.
        version: {anyOf: [{type: string}, {type: "null"}]}
        containers:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              name: {anyOf: [{type: string}, {type: "null"}]}
              addresses: {type: array, items: {type: string}}
              networks: {type: array, items: {type: string}, description: The names of its networks.}
              names: {type: array, items: {type: string}, description: The container's names in the mesh's DNS.}
              health:
                enum: [ok, unhealthy, cut-off, address-lost, unknown]
                type: string
                description: "unhealthy: its health check is failing or has not passed yet; cut-off: its host is dropping its packets;
                  address-lost: another host owns one of its addresses; unknown: its host is down."
              bytesIn:
                anyOf: [{type: integer}, {type: "null"}]
                description: Bytes that the container has received on the mesh since it was attached. Null if its host did not report
                  them.
              bytesOut: {anyOf: [{type: integer}, {type: "null"}]}
              workload:
                type: object
                properties:
                  kind: {enum: [compose, kubernetes], type: string}
                  project: {type: string, description: "The Compose project, or the pod's namespace."}
                  service:
                    type: string
                    description: The Compose service, or the pod's name without the suffix that differs between replicas.
                required: [kind, project, service]
                description: Present for a pod, and for a container of a Compose project.
              protection:
                type: object
                properties:
                  state:
                    enum: [protected, partial, unprotected, unknown]
                    type: string
                    description: "How policies restrict incoming connections. unprotected: every container on its networks may connect to
                      every TCP and UDP port; partial: an unrelated container may connect to every port of a protocol,
                      or the container is also on `ownNetworks`; unknown: its host is down or not ready, or this host
                      does not have its labels or its cluster's policies."
                  ingress:
                    type: array
                    items: {type: string}
                    description: The policies that select the container for incoming connections, as in `weave policy ls`.
                  egress:
                    type: array
                    items: {type: string}
                    description: The policies that select the container for outgoing connections.
                  openPorts:
                    type: array
                    items: {type: string}
                    description: The ports to which an unrelated container may connect, such as `tcp/80`, `udp/5000-5010` or `tcp/all`.
                  ownNetworks:
                    type: array
                    items: {type: string}
                    description: The container's networks that belong to Docker or podman, where policies do not apply.
                required: [state, ingress, egress, openPorts, ownNetworks]
                description: Present if the request asks for it.
            required: [id, name, addresses, networks, names, health, bytesIn, bytesOut]
          description: As the host last published them, even if it is unreachable now.
        cutOff:
          type: array
          items:
            type: object
            properties: {address: {type: string}, reason: {type: string}}
            required: [address, reason]
          description: The host drops all packets of the containers with these addresses.
        paths: {type: array, items: {$ref: "#/components/schemas/MapPathView"}}
        published:
          type: array
          items: {$ref: "#/components/schemas/MapPortView"}
          description: Up to 64 ports published with Docker's `-p` or with `weave publish`, in ascending order.
        warnings: {type: array, items: {type: string}}
        address:
          anyOf: [{type: string}, {type: "null"}]
          description: The host's own address on the default network.
        exposed: {type: boolean, description: Whether `address` accepts connections.}
        behindNat:
          type: boolean
          description: Whether other hosts see this host at an address that is not its own.
      required:
        [
          id,
          name,
          downSince,
          ephemeral,
          confined,
          state,
          underlay,
          describedMs,
          version,
          containers,
          cutOff,
          paths,
          published,
          warnings,
          address,
          exposed,
          behindNat
        ]
    MapLinkView:
      type: object
      properties:
        url:
          type: string
          description: The link to the map, for a browser on this host. It works only once.
        seconds: {type: integer, description: Seconds until the link expires.}
      required: [url, seconds]
    MapPathView:
      type: object
      properties:
        to: {type: string}
        path:
          type: string
          description: "As in `DatapathPeerView`, or `tcp`: UDP is blocked, and TCP carries the packets."
        via: {anyOf: [{type: string}, {type: "null"}], description: The relay.}
        why: {type: string, description: The reason for the path.}
        rttMicros: {anyOf: [{type: number}, {type: "null"}]}
        loss:
          anyOf: [{type: number}, {type: "null"}]
          description: The fraction of recent probes that were lost, 0 to 1. Null without probes.
        endpoint:
          anyOf: [{type: string}, {type: "null"}]
          description: The address and UDP port of the peer, or of the relay.
        interface:
          anyOf: [{type: string}, {type: "null"}]
          description: The reporting host's interface on the path.
        encrypted: {type: boolean}
      required: [to, path, via, why, rttMicros, loss, endpoint, interface, encrypted]
    MapPortView:
      type: object
      properties:
        address:
          anyOf: [{type: string}, {type: "null"}]
          description: The host's address at which the port is open. Null if it is open on all addresses.
        hostPorts: {type: string, description: Such as `443/tcp` or `27015-27020/udp`.}
        ports: {type: string, description: The container's ports.}
        name: {type: string, description: The container's name.}
        target:
          anyOf: [{type: string}, {type: "null"}]
          description: The container's address in the mesh. Null if no container receives the connections.
        dead:
          type: boolean
          description: True if `GET /v1/published` on that host reports a problem. Docker's ports are not checked.
      required: [address, hostPorts, ports, name, target, dead]
    MapRequest:
      type: object
      properties:
        protection:
          type: boolean
          description: Also evaluate how policies protect each container, which takes longer in a large mesh.
          default: false
      required: []
    MapView:
      type: object
      properties:
        self: {type: string, description: The host that handled the request.}
        time: {type: integer, description: Unix time in milliseconds.}
        hosts: {type: array, items: {$ref: "#/components/schemas/MapHostView"}}
        flows:
          type: array
          items:
            type: object
            properties:
              from:
                type: object
                properties:
                  type:
                    enum: [container, host, route, name, internet]
                    type: string
                    description: "container: a container or pod; route: an address in a routed network or behind a LAN port, or another
                      private address without a name; name: an outside address that the client resolved for a DNS name,
                      or the name in a query; internet: a public address without a name, or all external clients of a
                      published port."
                  address:
                    anyOf: [{type: string}, {type: "null"}]
                    description: The address of this end of the flow; the latest one, if it had several. Null for external clients of a
                      published port, and for the name in a query.
                  name:
                    anyOf: [{type: string}, {type: "null"}]
                    description: The name of the container or host when the flow began, or the DNS name.
                  host:
                    anyOf: [{type: string}, {type: "null"}]
                    description: The ID of the host, or of the container's host.
                  ended: {type: boolean, description: Whether the container has lost the address since the flow began.}
                  services:
                    type: array
                    items: {type: string}
                    description: "For the `to` end: the services of which it is a replica. The client may have used a service address or the
                      replica's own. Absent on the map."
                  networks:
                    type: array
                    items: {type: integer}
                    description: The numbers of the container's separate networks. Only its own host records them.
                  namespace:
                    type: string
                    description: This and the following fields describe a container as policies saw it when the flow began. They are absent
                      if policies could not select it, and on the map.
                  labels:
                    type: object
                    additionalProperties: {type: string}
                    description: The container's labels, including `weave.host` or `weave.cluster`.
                  resolvers:
                    type: array
                    items: {type: string}
                    description: The container's DNS servers, which policies always let it query.
                  cluster: {type: string, description: The cluster of a pod.}
                  namespaceLabels:
                    type: object
                    additionalProperties: {type: string}
                    description: The labels of a pod's namespace.
                  ports:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        protocol: {enum: [TCP, UDP, SCTP], type: string}
                        port: {type: integer}
                      required: [name, protocol, port]
                    description: The named ports of a pod.
                  workload:
                    type: object
                    properties:
                      kind: {enum: [compose, kubernetes], type: string}
                      project: {type: string, description: "The Compose project, or the pod's namespace."}
                      service:
                        type: string
                        description: The Compose service, or the pod's name without the suffix that differs between replicas.
                    required: [kind, project, service]
                    description: Present for a pod, and for a container of a Compose project.
                required: [type, address, name, host]
                description: The end that started the flow, as far as the router knows.
              to:
                type: object
                properties:
                  type:
                    enum: [container, host, route, name, internet]
                    type: string
                    description: "container: a container or pod; route: an address in a routed network or behind a LAN port, or another
                      private address without a name; name: an outside address that the client resolved for a DNS name,
                      or the name in a query; internet: a public address without a name, or all external clients of a
                      published port."
                  address:
                    anyOf: [{type: string}, {type: "null"}]
                    description: The address of this end of the flow; the latest one, if it had several. Null for external clients of a
                      published port, and for the name in a query.
                  name:
                    anyOf: [{type: string}, {type: "null"}]
                    description: The name of the container or host when the flow began, or the DNS name.
                  host:
                    anyOf: [{type: string}, {type: "null"}]
                    description: The ID of the host, or of the container's host.
                  ended: {type: boolean, description: Whether the container has lost the address since the flow began.}
                  services:
                    type: array
                    items: {type: string}
                    description: "For the `to` end: the services of which it is a replica. The client may have used a service address or the
                      replica's own. Absent on the map."
                  networks:
                    type: array
                    items: {type: integer}
                    description: The numbers of the container's separate networks. Only its own host records them.
                  namespace:
                    type: string
                    description: This and the following fields describe a container as policies saw it when the flow began. They are absent
                      if policies could not select it, and on the map.
                  labels:
                    type: object
                    additionalProperties: {type: string}
                    description: The container's labels, including `weave.host` or `weave.cluster`.
                  resolvers:
                    type: array
                    items: {type: string}
                    description: The container's DNS servers, which policies always let it query.
                  cluster: {type: string, description: The cluster of a pod.}
                  namespaceLabels:
                    type: object
                    additionalProperties: {type: string}
                    description: The labels of a pod's namespace.
                  ports:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        protocol: {enum: [TCP, UDP, SCTP], type: string}
                        port: {type: integer}
                      required: [name, protocol, port]
                    description: The named ports of a pod.
                  workload:
                    type: object
                    properties:
                      kind: {enum: [compose, kubernetes], type: string}
                      project: {type: string, description: "The Compose project, or the pod's namespace."}
                      service:
                        type: string
                        description: The Compose service, or the pod's name without the suffix that differs between replicas.
                    required: [kind, project, service]
                    description: Present for a pod, and for a container of a Compose project.
                required: [type, address, name, host]
              protocol:
                type: string
                description: "`tcp`, `udp`, `sctp`, `icmp`, `icmpv6`, or the protocol's number. `dns`: a query that an allowlist denied,
                  or, in the weekly record, a name that was resolved."
              port:
                anyOf: [{type: integer}, {type: "null"}]
                description: The destination port, at the `to` end.
              bytesOut: {type: integer, description: Bytes sent from the `from` end to the `to` end.}
              bytesIn: {type: integer}
              lastMs: {type: number}
              verdict:
                enum: [allowed, denied, unknown]
                type: string
                description: The verdict when the flow began. A flow that received a reply is `allowed`. `unknown` means that it
                  received no reply, and only another host can tell whether it was allowed.
              reason:
                enum:
                  [
                    policy_egress,
                    policy_ingress,
                    egress_label,
                    labels_unknown,
                    spoofed,
                    forged_source,
                    isolated,
                    not_exposed,
                    no_gateway,
                    private_client,
                    local_only,
                    loop,
                    confined,
                    no_route,
                    no_return_route,
                    no_address,
                    no_receiver,
                    host_facts,
                    enforcement,
                    cluster_policies,
                    lan_port
                  ]
                type: string
                description: "`policy_egress`: a policy on the sender denies it. `policy_ingress`: a policy on the receiver denies it.
                  `egress_label`: the sender's allowlist (weave.egress) does not allow it. `labels_unknown`: the
                  container is cut off until its labels are known. `spoofed`: a container used a source address or a
                  role that it was not assigned. `forged_source`: its source address is not valid for that interface or
                  program. `isolated`: the source and destination are on separate networks. `not_exposed`: traffic
                  between the mesh and a host or its other networks requires weave expose or a route. `no_gateway`: no
                  announced route allows it, or a published port or a service has no container. `private_client`: a
                  client of a published port has a private address and needs --masquerade, or has no return route
                  through the interface it arrived on. `local_only`: its protocol or address must stay on one host or
                  link. `loop`: it would loop, or send a tunnel through itself. `confined`: an admin has confined a host
                  to other networks or routes. `no_route`: the sender or its host has no route to the destination.
                  `no_return_route`: the client's packets arrive, but the replies are lost. The server is not protected.
                  `no_address`: the sender has no address in the destination's IP family. `no_receiver`: no container or
                  host has the destination address. `host_facts`: it depends on information that a host has not
                  reported. `enforcement`: a host should deny it, but is not known to enforce the rules.
                  `cluster_policies`: it depends on a Kubernetes cluster whose policies or Services are unknown to this
                  host. `lan_port`: one end may be a device behind a LAN port, and such devices are not listed in any
                  record."
              policies:
                type: array
                items: {type: string}
                description: The policies that allowed or denied it, as in `weave policy ls`.
            required: [from, to, protocol, port, bytesOut, bytesIn, lastMs, verdict, policies]
          description: "Flows from the last hour, up to 64 for each host: the denied flows and the busiest ones. Each pair of
            services gets one flow before any pair gets a second. A flow with the protocol `any` sums up the flows with
            an end outside the mesh that did not fit. Other hosts report their flows only to an admin."
      required: [self, time, hosts, flows]
    MissingEntryView:
      type: object
      properties:
        scope:
          enum: [container, host, mesh]
          type: string
          description: "`container`: the allowlist of a single container. `host`: a network's allowlist on this host. `mesh`: a
            network's allowlist on all hosts, signed by an admin."
        name: {type: string, description: The name of the container or of the network.}
        entry:
          type: string
          description: The entry that this allowlist would have needed to allow the connection.
        state:
          enum: [missing, added, gone]
          type: string
          description: "missing: the allowlist still does not have the entry; added: it now has the entry; gone: the allowlist no
            longer exists."
        command:
          type: string
          description: While the entry is missing, the command that adds it. Run it on the client's host, or on an admin host for
            a mesh-wide allowlist.
      required: [scope, name, entry, state]
    NameApprovalRequest:
      type: object
      properties:
        name:
          type: string
          minLength: 1
          maxLength: 4096
          description: "`printer`, `*.apps` or `printer.weave.internal`."
        host:
          type: string
          minLength: 1
          maxLength: 4096
          description: The name or ID of the host that may publish the name.
      required: [name, host]
    NameRequest:
      type: object
      properties:
        container:
          type: string
          minLength: 1
          maxLength: 4096
          description: As in `POST /v1/containers`. If absent, the name belongs to no container.
        name:
          type: string
          minLength: 1
          maxLength: 4096
          description: "`db` or `db.weave.internal`. Defaults to the container's name."
        addresses:
          type: array
          items: {type: string, minLength: 1, maxLength: 4096}
          maxItems: 1000
          description: Defaults to all of the container's addresses.
          default: []
        services:
          type: object
          propertyNames: {type: string}
          additionalProperties: {type: integer, minimum: 0, maximum: 65535}
          default: {}
      required: []
    NamedEndsRequest:
      type: object
      properties:
        from:
          type: string
          minLength: 1
          maxLength: 4096
          description: An address, a host's name, or a container or pod as `name` or `namespace/name`.
        to:
          type: string
          minLength: 1
          maxLength: 4096
          description: An address, a host's name, or a container or pod as `name` or `namespace/name`.
      required: [from, to]
    NamedEndsView:
      type: object
      properties:
        from:
          type: object
          properties:
            address:
              anyOf: [{type: string}, {type: "null"}]
              description: Null for a sender that is a host, whose routes choose the address.
            name:
              anyOf: [{type: string}, {type: "null"}]
              description: A host name, or a container or pod as `namespace/name`, followed by `@CLUSTER` or `@HOST` if it is in
                another policy domain.
            ownNetworks:
              type: array
              items: {type: string}
              description: "For a container that a policy selects: its networks that policies do not cover."
            floating: {type: boolean, description: Other containers or machines may have the address too.}
          required: [address, name]
        to:
          type: object
          properties:
            address: {type: string}
            name:
              anyOf: [{type: string}, {type: "null"}]
              description: A host name, or a container or pod as `namespace/name`, followed by `@CLUSTER` or `@HOST` if it is in
                another policy domain.
            ownNetworks:
              type: array
              items: {type: string}
              description: "For a container that a policy selects: its networks that policies do not cover."
            floating: {type: boolean, description: Other containers or machines may have the address too.}
          required: [address, name]
        warnings:
          type: array
          items: {type: string}
          description: The hosts at either end that have no access until an admin approves them.
      required: [from, to]
    NamesView:
      type: object
      properties:
        domain: {type: string, description: "The mesh's DNS domain, such as `weave.internal`."}
        ttl: {type: integer, description: "The TTL of DNS responses, in seconds."}
        listening:
          type: array
          items: {type: string}
          description: The addresses at which this host's DNS server listens on port 53.
        failures:
          type: object
          propertyNames: {type: string}
          additionalProperties: {type: string}
          description: For each address, why the server is not listening on it.
        upstream: {type: array, items: {type: string}, description: The DNS servers for all other names.}
        queries:
          type: object
          properties:
            answered: {type: integer}
            unknown: {type: integer}
            forwarded: {type: integer}
            failed: {type: integer}
          required: [answered, unknown, forwarded, failed]
          description: "Query counts since the server started: answered from mesh names, for nonexistent names, forwarded, and
            unanswered."
        names:
          type: array
          items:
            type: object
            properties:
              name: {type: string, description: Such as `db.weave.internal`.}
              network:
                type: string
                description: The separate network whose containers can resolve the name. Absent for the default network.
              addresses:
                type: array
                items: {type: string}
                description: The name's addresses. Empty if the container is stopped.
              services:
                type: object
                propertyNames: {type: string}
                additionalProperties: {type: integer}
                description: The port of each service. Keys have the form `_http._tcp`.
              alias: {type: boolean, description: The name is an alias of the container. Reverse lookups omit it.}
              unhealthy:
                type: boolean
                description: The container's health check has not passed. Its addresses are used only if no healthy container has the
                  name.
              stopping:
                type: boolean
                description: The container is a service's replica, and has received its stop signal.
              service:
                type: boolean
                description: The container declares the name as a service. `GET /v1/services` has the service's address.
              owner:
                type: string
                description: A container's ID, `weave:expose` for the host itself, `weave:route` for a name in a route's approval, or
                  `weave:extern` for anything else.
              container: {type: string, description: "The name of its container, if the container is running."}
              host:
                type: object
                properties: {id: {type: string}, name: {type: string}}
                required: [id, name]
                description: The host that published it, or the route's gateway.
              offline:
                type: boolean
                description: That host is not reachable. Its addresses are only used if no other host has the name.
              overridden:
                type: boolean
                description: The record is ignored, because the name belongs to another owner.
            required: [name, addresses, services, owner, host, offline]
        approvals:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              host:
                type: object
                properties: {id: {type: string}, name: {type: string}}
                required: [id, name]
            required: [name, host]
          description: Names that a host may publish as a wildcard, outside the mesh's domain, or with addresses outside the mesh.
      required: [domain, ttl, listening, failures, upstream, queries, names, approvals]
    NetavarkRequest:
      type: object
      properties:
        command: {enum: [create, setup, teardown, info], type: string}
        netns:
          type: string
          description: The path of the container's network namespace; empty for `create` and `info`.
        input: {type: string, description: The JSON from standard input.}
        namespace:
          type: string
          description: A path under /proc at which the plugin holds the container's network namespace open. The router uses it if
            it cannot access the runtime's files.
        namespaceIdentity:
          type: string
          description: The namespace's device and inode numbers. The router checks them, because the process ID in the path may
            refer to a different process in its PID namespace.
      required: [command, netns, input]
    NetworkView:
      type: object
      properties:
        name: {type: string}
        number:
          type: integer
          description: The number that identifies the network in each frame; 0 for the default network `weave`.
        subnet: {type: string}
        ipv6:
          type: boolean
          description: Containers get IPv6 addresses even if their runtime does not ask for them.
        hosts:
          anyOf: [{type: array, items: {type: string}}, {type: "null"}]
          description: Names of the reachable hosts that use it. Null if all hosts use it.
        warnings:
          type: array
          items: {type: string}
          description: Conflicts with what other hosts declared.
      required: [name, number, subnet, ipv6, hosts, warnings]
    OtherMeshView:
      type: object
      properties:
        meshId: {type: string}
        hosts:
          type: array
          items: {type: string}
          description: Its hosts that are connected or tried to connect.
        advice: {type: string, description: How to merge the two meshes.}
      required: [meshId, hosts, advice]
    OwnerRequest:
      type: object
      properties:
        container: {type: string, minLength: 1, maxLength: 4096}
        interface: {type: string, minLength: 1, maxLength: 4096}
      required: [container, interface]
    PathView:
      type: object
      properties:
        path:
          enum: [fast, sleeve, relay]
          type: string
          description: "fast: the kernel; sleeve: the datapath process; relay: through another host."
        via: {anyOf: [{type: string}, {type: "null"}], description: The relay.}
        state:
          enum: [in-use, ready, avoided, idle, down, unavailable]
          type: string
          description: "avoided: it works, but a relay is clearly better; down: probes fail; unavailable: the hosts' settings
            exclude it."
        carrier:
          enum: [route, ipip, vxlan]
          type: string
          description: "How the kernel carries packets in a routed mesh, while the path is fast; route: without a tunnel."
        why: {type: string, description: The reason for the state.}
        blocked:
          anyOf: [{enum: [out, in, both], type: string}, {type: "null"}]
          description: The direction in which UDP does not arrive.
        endpoint:
          anyOf: [{type: string}, {type: "null"}]
          description: The address and UDP port of the peer, or of the relay.
        interface: {anyOf: [{type: string}, {type: "null"}], description: This host's interface on the path.}
        rttMicros:
          anyOf: [{type: number}, {type: "null"}]
          description: "The round trip to the peer; null: not measured."
        loss:
          anyOf: [{type: number}, {type: "null"}]
          description: The packet loss towards the peer in the last minute, from 0 to 1. Null if it was not measured, for example
            because there was no traffic.
        silent:
          type: boolean
          description: "Only for a relayed path: the peer is not responding through the relay."
      required: [path, via, state, why, blocked, endpoint, interface, rttMicros, loss]
    PeerView:
      type: object
      properties:
        id: {type: string}
        name: {type: string}
        key: {type: string}
        self: {type: boolean}
        reachable: {type: boolean}
        stale:
          type: boolean
          description: The host's router is not responding, but its datapath process is.
        underlay: {anyOf: [{type: string}, {type: "null"}]}
        connections:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              name: {type: string}
              remote: {type: string}
              outbound: {type: boolean}
            required: [id, name, remote, outbound]
      required: [id, name, key, self, reachable, stale, underlay, connections]
    PolicyAppliedView:
      type: object
      properties:
        warnings:
          type: array
          items: {type: string}
          description: The hosts that have no access until an admin approves them.
        applied:
          type: array
          items:
            type: object
            properties:
              namespace: {type: string, description: Empty for a ClusterNetworkPolicy.}
              name: {type: string}
              selected: {type: integer, description: The number of the mesh's containers that the policy selects.}
              labels:
                type: array
                items: {type: string}
                description: Labels with which the policy would select a container, as `key=value`. `VALUE` stands for any value.
            required: [namespace, name, selected, labels]
      required: [applied]
    PolicyChangesRequest:
      type: object
      properties:
        set: {$ref: "#/components/schemas/PolicyObjectsRequest"}
        removed:
          type: object
          properties:
            namespaces: {type: array, items: {type: string}}
            pods: {type: array, items: {type: string}}
            policies: {type: array, items: {type: string}}
            clusterPolicies: {type: array, items: {type: string}}
            nodes: {type: array, items: {type: string}}
          required: [namespaces, pods, policies]
          description: Pods and policies as `namespace/name`, other objects by name.
      required: [set, removed]
    PolicyObjectsRequest:
      type: object
      properties:
        namespaces: {type: array, items: {}, description: "`name` and `labels`."}
        pods:
          type: array
          items: {}
          description: "`namespace`, `name`, `uid`, `labels`, `addresses`; `ports` with `name`, `protocol` and `port`."
        policies: {type: array, items: {}, description: "`metadata` and `spec`, as in networking.k8s.io/v1."}
        clusterPolicies:
          type: array
          items: {}
          description: "`metadata` and `spec`, as in policy.networking.k8s.io/v1alpha2."
        nodes: {type: array, items: {}, description: "`name`, `labels`, `addresses` and `meshAddresses`."}
      required: [namespaces, pods, policies]
    PolicyRefusalsView:
      type: object
      properties:
        refused:
          type: array
          items:
            type: object
            properties:
              kind: {enum: [namespaces, pods, policies, clusterPolicies, nodes], type: string}
              name: {type: string}
              reason: {type: string}
            required: [kind, name, reason]
          description: Objects that the router cannot enforce.
      required: []
    PolicyStateView:
      type: object
      properties:
        state:
          enum: [unused, in-force, failing]
          type: string
          description: "unused: the router has no policies; failing: the kernel may have earlier rules or none, and `problem` has
            the reason."
        problem: {anyOf: [{type: string}, {type: "null"}]}
      required: [state, problem]
    PolicyStatusRequest:
      type: object
      properties:
        policy:
          type: string
          description: "Lists the matching containers of this policy: `namespace/name`, or a name."
      required: []
    PolicyStatusView:
      type: object
      properties:
        state:
          enum: [unused, in-force, failing]
          type: string
          description: "unused: the router has no policies; failing: the kernel may have earlier rules or none, and `problem` has
            the reason."
        problem: {anyOf: [{type: string}, {type: "null"}]}
        dropped:
          type: object
          properties:
            egress: {anyOf: [{type: integer}, {type: "null"}]}
            ingress: {anyOf: [{type: integer}, {type: "null"}]}
          required: [egress, ingress]
          description: "New connections that policies denied on this host; null: unknown."
        policies: {type: array, items: {$ref: "#/components/schemas/PolicyView"}}
        meshPolicies:
          type: array
          items: {$ref: "#/components/schemas/PolicyView"}
          description: On a Kubernetes node, `policies` lists the cluster's policies, and this field lists the mesh's policies,
            which protect all containers that are not pods.
        offlineHosts:
          type: array
          items: {type: string}
          description: The hosts whose containers are counted as last announced. Absent if there are none.
        otherClusters:
          type: array
          items: {type: string}
          description: The clusters whose policies are not visible to this host. Absent if there are none.
        uncovered:
          type: array
          items:
            type: object
            properties:
              pod: {type: string}
              ownNetworks:
                type: array
                items: {type: string}
                description: The native Docker or podman networks to which the container is also attached. Policies do not cover them.
            required: [pod, ownNetworks]
          description: The selected containers on this host that are also on other networks. Absent if there are none.
      required: [state, problem, dropped, policies]
    PolicyView:
      type: object
      properties:
        namespace: {type: string, description: Empty for a ClusterNetworkPolicy.}
        name: {type: string}
        tier:
          enum: [Admin, Baseline]
          type: string
          description: Only a ClusterNetworkPolicy has a tier and a priority.
        priority: {type: integer}
        directions:
          type: array
          items: {enum: [ingress, egress], type: string}
          description: The directions in which it applies to pods.
        pods:
          type: array
          items: {type: string}
          description: The pods on this host that it selects, as `namespace/name`.
        subjects:
          type: object
          properties:
            selector:
              type: string
              description: A human-readable description of the selectors, such as `app=web in the namespace shop`.
            count: {type: integer, description: The matching containers or pods on all hosts.}
            offline: {type: integer, description: How many of `count` are on an offline host.}
            hidden:
              type: integer
              description: Additional containers that may match, because their host hides the value of a label that the selector
                tests.
            containers:
              type: array
              items:
                type: object
                properties:
                  name: {type: string}
                  host: {anyOf: [{type: string}, {type: "null"}]}
                  isOffline: {type: boolean}
                required: [name, host, isOffline]
              description: The matching containers. Present only in a policy that the request names.
          required: [selector, count, offline, hidden]
          description: The pods on all hosts that it selects.
        rules:
          type: array
          items:
            type: object
            properties:
              rule: {type: string, description: "`ingress 1`, numbered as in the policy."}
              selections:
                type: array
                items:
                  type: object
                  properties:
                    selector:
                      type: string
                      description: A human-readable description of the selectors, such as `app=web in the namespace shop`.
                    count: {type: integer, description: The matching containers or pods on all hosts.}
                    offline: {type: integer, description: How many of `count` are on an offline host.}
                    hidden:
                      type: integer
                      description: Additional containers that may match, because their host hides the value of a label that the selector
                        tests.
                    containers:
                      type: array
                      items:
                        type: object
                        properties:
                          name: {type: string}
                          host: {anyOf: [{type: string}, {type: "null"}]}
                          isOffline: {type: boolean}
                        required: [name, host, isOffline]
                      description: The matching containers. Present only in a policy that the request names.
                  required: [selector, count, offline, hidden]
                description: The peers that the rule selects by their labels.
              otherPeers:
                type: array
                items: {type: string}
                description: "A description of its other peers: networks, domain names, or `any address`."
              ports:
                anyOf: [{type: array, items: {type: string}}, {type: "null"}]
                description: "Its ports, such as `TCP 5432`; null: all traffic."
              name: {type: string, description: The rule's name in the policy.}
              action:
                enum: [Accept, Deny, Pass]
                type: string
                description: Absent in a NetworkPolicy, whose rules all accept.
              deniesOtherDomains:
                type: boolean
                description: A Deny rule that matches all pods and containers of other policy domains.
              connections:
                anyOf: [{type: integer}, {type: "null"}]
                description: "New connections that the rule accepted or denied on this host; null: unknown, or a Pass rule."
            required: [rule, selections, otherPeers, ports, connections]
      required: [namespace, name, directions, pods, subjects, rules]
    ProbesRequest:
      type: object
      properties:
        probes:
          type: array
          items:
            type: object
            properties:
              from: {type: string, minLength: 1, maxLength: 4096}
              to: {type: string, minLength: 1, maxLength: 4096}
              protocol: {enum: [tcp, udp, icmp], type: string}
              port: {type: integer, minimum: 0, maximum: 65535, description: Ignored for ICMP.}
              delivered:
                type: boolean
                description: The probe may leave this host, so the router notifies the receiver's host.
            required: [from, to, protocol, port, delivered]
          maxItems: 1000
      required: [probes]
    ReadyView:
      type: object
      properties:
        ready: {type: boolean}
        checks:
          type: array
          items:
            type: object
            properties:
              name:
                enum: [datapath, bridge, addresses, peers, protection, policy, level, names, starts]
                type: string
              ok: {type: boolean}
              detail: {type: string}
            required: [name, ok, detail]
      required: [ready, checks]
    RegisteredName:
      type: object
      properties:
        name: {type: string, description: Such as `db.weave.internal`.}
        network:
          type: string
          description: The separate network whose containers can resolve the name. Absent for the default network.
        addresses:
          type: array
          items: {type: string}
          description: The name's addresses. Empty if the container is stopped.
        services:
          type: object
          propertyNames: {type: string}
          additionalProperties: {type: integer}
          description: The port of each service. Keys have the form `_http._tcp`.
        alias: {type: boolean, description: The name is an alias of the container. Reverse lookups omit it.}
        unhealthy:
          type: boolean
          description: The container's health check has not passed. Its addresses are used only if no healthy container has the
            name.
        stopping:
          type: boolean
          description: The container is a service's replica, and has received its stop signal.
        service:
          type: boolean
          description: The container declares the name as a service. `GET /v1/services` has the service's address.
        owner:
          type: string
          description: A container's ID, `weave:expose` for the host itself, `weave:route` for a name in a route's approval, or
            `weave:extern` for anything else.
      required: [name, addresses, services, owner]
    ReleaseRequest:
      type: object
      properties:
        container: {type: string, minLength: 1, maxLength: 4096}
        interface: {type: string, minLength: 1, maxLength: 4096}
        address: {type: string, minLength: 1, maxLength: 4096}
      required: [container, interface]
    RemoveNamesRequest:
      type: object
      properties:
        container:
          type: string
          minLength: 1
          maxLength: 4096
          description: As in `POST /v1/containers`, or `weave:extern` for the names that belong to no container. If absent, the
            request applies to the latter, and to every container to which a user has given `name`.
        name: {type: string, minLength: 1, maxLength: 4096}
        addresses:
          type: array
          items: {type: string, minLength: 1, maxLength: 4096}
          maxItems: 1000
          description: Only these addresses of the names.
          default: []
      required: []
    ReportView:
      type: object
      properties:
        status: {$ref: "#/components/schemas/StatusView"}
        containers: {type: array, items: {$ref: "#/components/schemas/ContainerView"}}
        names: {$ref: "#/components/schemas/NamesView"}
        events:
          type: object
          propertyNames: {type: string}
          additionalProperties: {type: integer}
          description: How many times each event has occurred since the router started.
        options:
          type: object
          propertyNames: {type: string}
          additionalProperties: {anyOf: [{type: string}, {type: number}, {type: boolean}]}
          description: The options in effect.
        internals: {description: The state of the router's protocols. It may change with any version.}
        host:
          type: object
          properties:
            kernel: {type: string}
            node: {type: string}
            cpus: {type: integer}
            memoryBytes: {type: integer}
          required: [kernel, node, cpus, memoryBytes]
      required: [status, containers, names, events, options, internals, host]
    RouteView:
      type: object
      properties:
        network:
          type: string
          minLength: 1
          maxLength: 4096
          description: An IPv4 subnet such as `192.168.5.0/24`, or `default`.
        host:
          type: object
          properties: {id: {type: string}, name: {type: string}}
          required: [id, name]
        state:
          enum: [active, standby, down, unapproved, closed, refused]
          type: string
          description: "`active`: the host is the gateway. `standby`: it can take over. `down`: it is not responding.
            `unapproved`: an admin must approve the route. `closed`: this host is confined, and no admin has approved
            its use of the route. `refused`: see `services.refusal`."
        twoWay: {type: boolean}
        names:
          type: array
          items:
            type: object
            properties:
              name:
                type: string
                minLength: 1
                maxLength: 4096
                description: A name such as `printer`. A request may append the mesh's domain; a response never includes it.
              address:
                type: string
                minLength: 1
                maxLength: 4096
                description: An IPv4 address in the route's subnet.
            required: [name, address]
          description: The DNS names in the approval, sorted.
        conflict:
          anyOf: [{type: string}, {type: "null"}]
          description: A subnet on this host that overlaps the route. If there is one, only containers with `--route` use the
            route, unless the route leads to Services.
        unaccepted:
          anyOf: [{enum: [public, name-server, limit], type: string}, {type: "null"}]
          description: "Why this host's programs cannot use the route without `PUT /v1/routes/accepted`. `public`: the route
            contains public addresses. `name-server`: it contains one of this host's DNS servers. `limit`: this host
            joined for specific networks only."
        services:
          anyOf:
            - type: object
              properties:
                cluster: {type: string}
                domain: {type: string}
                refusal: {anyOf: [{type: string}, {type: "null"}]}
              required: [cluster, domain, refusal]
            - {type: "null"}
          description: Not null if the route leads to the Services of a Kubernetes cluster. `refusal` says why hosts do not use
            the Service range or, if they use the range, why they do not use the domain.
      required: [network, host, state, twoWay, names, conflict, unaccepted, services]
    RouterView:
      type: object
      properties:
        version: {type: string}
        protocol:
          type: object
          properties: {min: {type: integer}, max: {type: integer}}
          required: [min, max]
          description: The versions of the control protocol that the router supports.
        id: {type: string}
        name: {type: string}
        key: {type: string, description: "The public key of the router's identity, in hex."}
        pid: {type: integer}
        uptimeMs: {type: number}
        roundTripMs:
          type: number
          description: The estimated response time of the slowest host. Add it to timeouts.
        longestStallMs:
          type: number
          description: The longest pause in the router's execution during the last ten minutes.
        encryption: {type: boolean}
        admission:
          enum: [invitation, password, open]
          type: string
          description: "Who may join: hosts that an admin admits, hosts with the password, or any machine that can reach a member."
        connectionLimit: {type: integer, description: "The maximum number of control connections; 0: no limit."}
        sparse:
          type: boolean
          description: The mesh has more hosts than the limit, so not every host is connected to every other.
        port: {type: integer}
        mtu: {type: integer}
        configuredRange: {type: string, description: The `ipalloc-range` option. The mesh's range is `ipam.range`.}
        bridge: {type: string}
        stateDirectory: {type: string}
        logFile:
          anyOf: [{type: string}, {type: "null"}]
          description: Null if the log goes to standard error.
        policy: {$ref: "#/components/schemas/PolicyStateView"}
        features:
          type: object
          propertyNames: {type: string}
          additionalProperties: {type: string}
          description: A human-readable status line from each feature, by feature name.
        fenced:
          anyOf: [{type: string}, {type: "null"}]
          description: "Why this router is not allocating or publishing anything: another router has the same identity. Null if it
            is not fenced."
        excluded:
          anyOf: [{type: string}, {type: "null"}]
          description: Why the mesh does not accept this host, and what to do.
        warnings:
          type: array
          items: {type: string}
          description: Problems that need an operator's attention, one sentence each.
        warningCounts:
          type: array
          items:
            type: object
            properties:
              kind:
                enum:
                  [
                    addresses,
                    configuration,
                    connections,
                    containers,
                    members,
                    names,
                    networks,
                    policy,
                    protection,
                    resources,
                    other
                  ]
                type: string
              count: {type: integer}
            required: [kind, count]
          description: The number of warnings from each part of the router. Kinds without warnings are omitted.
      required:
        [
          version,
          protocol,
          id,
          name,
          key,
          pid,
          uptimeMs,
          roundTripMs,
          longestStallMs,
          encryption,
          admission,
          connectionLimit,
          sparse,
          port,
          mtu,
          configuredRange,
          bridge,
          stateDirectory,
          logFile,
          policy,
          features,
          fenced,
          excluded,
          warnings,
          warningCounts
        ]
    RoutesView:
      type: object
      properties:
        mode:
          anyOf: [{enum: [bridged, routed], type: string}, {type: "null"}]
          description: Null if the mesh has no address ring yet.
        routes: {type: array, items: {$ref: "#/components/schemas/RouteView"}}
        approvals:
          type: array
          items:
            type: object
            properties:
              network:
                type: string
                minLength: 1
                maxLength: 4096
                description: An IPv4 subnet such as `192.168.5.0/24`, or `default`.
              host:
                type: object
                properties: {id: {type: string}, name: {type: string}}
                required: [id, name]
              names:
                type: array
                items:
                  type: object
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 4096
                      description: A name such as `printer`. A request may append the mesh's domain; a response never includes it.
                    address:
                      type: string
                      minLength: 1
                      maxLength: 4096
                      description: An IPv4 address in the route's subnet.
                  required: [name, address]
                description: The DNS names in the approval, sorted.
            required: [network, host, names]
          description: The hosts that may act as gateways, including for subnets that they do not announce.
        uses:
          type: array
          items:
            type: object
            properties:
              network:
                type: string
                minLength: 1
                maxLength: 4096
                description: An IPv4 subnet such as `192.168.5.0/24`, or `default`.
              host:
                type: object
                properties: {id: {type: string}, name: {type: string}}
                required: [id, name]
            required: [network, host]
          description: The subnets whose routes confined hosts are approved to use.
        accepted:
          type: array
          items: {type: string}
          description: The subnets whose routes this host's programs may use, as set by `PUT /v1/routes/accepted`.
        exported:
          type: array
          items: {type: string}
          description: The mesh addresses that subnets with two-way routes reach through this host, for use with BGP. This is the
            mesh's range or, in a routed mesh, the host's blocks.
      required: [mode, routes, approvals, uses, accepted, exported]
    SharedAddressView:
      type: object
      properties:
        target: {type: string}
        host: {type: string}
        sharedBy:
          anyOf: [{type: string}, {type: "null"}]
          description: The host on which a user specified the address. Null if that is this host.
      required: [target, host, sharedBy]
    StatusView:
      type: object
      properties:
        router: {$ref: "#/components/schemas/RouterView"}
        peers: {type: array, items: {$ref: "#/components/schemas/PeerView"}}
        connections: {type: array, items: {$ref: "#/components/schemas/ConnectionView"}}
        targets: {type: array, items: {$ref: "#/components/schemas/TargetView"}}
        sharedAddresses: {type: array, items: {$ref: "#/components/schemas/SharedAddressView"}}
        uplinks:
          type: array
          items: {$ref: "#/components/schemas/UplinkView"}
          description: All uplinks, best first, for each IP family in which the router has a choice of uplinks.
        ipam: {$ref: "#/components/schemas/IpamView"}
        gossip: {$ref: "#/components/schemas/GossipView"}
        datapath: {$ref: "#/components/schemas/DatapathView"}
      required: [router, peers, connections, targets, sharedAddresses, uplinks, ipam, gossip, datapath]
    TargetView:
      type: object
      properties:
        target: {type: string}
        state: {type: string}
        reason: {type: string}
        retryInMs: {anyOf: [{type: number}, {type: "null"}]}
      required: [target, state, reason, retryInMs]
    TraceRequest:
      type: object
      properties:
        to: {type: string, minLength: 1, maxLength: 4096, description: "A host name, ID or key prefix."}
      required: [to]
    TraceView:
      type: object
      properties:
        to:
          type: object
          properties: {id: {type: string}, name: {type: string}}
          required: [id, name]
        reachable: {type: boolean, description: Whether probes between the two hosts arrive.}
        path:
          enum: [local, fast, sleeve, relay, none]
          type: string
          description: "`local` means that the target is this host. `PathView` explains the other values."
        via: {anyOf: [{type: string}, {type: "null"}], description: The relay.}
        sentence: {type: string, description: A one-sentence summary.}
        candidates:
          type: array
          items: {$ref: "#/components/schemas/PathView"}
          description: "All paths between this host and the other host: the fast path, direct paths and relayed paths."
        rttMicros: {anyOf: [{type: number}, {type: "null"}]}
        notes:
          type: array
          items: {type: string}
          description: If there is no path, the reasons why the control connections fail.
      required: [to, reachable, path, via, sentence, candidates, rttMicros, notes]
    UplinkView:
      type: object
      properties:
        interface: {type: string}
        family: {enum: [IPv4, IPv6], type: string}
        state:
          enum: [in-use, unanswered, dead, standby]
          type: string
          description: "unanswered: the uplink is in use, but no member responds through any uplink; dead: members respond only
            through a less preferred uplink; standby: not needed, and not tested."
      required: [interface, family, state]
    VersionView:
      type: object
      properties:
        version: {type: string}
        protocol:
          type: object
          properties: {min: {type: integer}, max: {type: integer}}
          required: [min, max]
          description: The versions of the control protocol that the router supports.
      required: [version, protocol]
    WorkloadView:
      type: object
      properties:
        kind: {enum: [compose, kubernetes], type: string}
        project: {type: string, description: "The Compose project, or the pod's namespace."}
        service:
          type: string
          description: The Compose service, or the pod's name without the suffix that differs between replicas.
      required: [kind, project, service]
