static_resources:
  listeners:
  - name: to_web
    address: {socket_address: {address: 127.0.0.1, port_value: 9100}}
    filter_chains:
    - filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: web
          route_config:
            virtual_hosts:
            - name: web
              domains: ["*"]
              routes:
              - match:
                  prefix: /
                route:
                  cluster: web
                  timeout: 5s
                  retry_policy:
                    retry_on: connect-failure
                    num_retries: 1
          http_filters:
          - name: envoy.filters.http.router
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
  - name: to_orders
    address: {socket_address: {address: 127.0.0.1, port_value: 9200}}
    filter_chains:
    - filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: orders
          route_config:
            virtual_hosts:
            - name: orders
              domains: ["*"]
              routes:
              - match:
                  prefix: /
                route:
                  cluster: orders
                  timeout: 4s
                  retry_policy:
                    retry_on: connect-failure
                    num_retries: 1
          http_filters:
          - name: envoy.filters.http.router
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
  - name: to_ledger
    address: {socket_address: {address: 127.0.0.1, port_value: 9300}}
    filter_chains:
    - filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: ledger
          route_config:
            virtual_hosts:
            - name: ledger
              domains: ["*"]
              routes:
              - match:
                  prefix: /
                route:
                  cluster: ledger
                  timeout: 3s
                  retry_policy:
                    retry_on: connect-failure
                    num_retries: 1
          http_filters:
          - name: envoy.filters.http.router
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
  clusters:
  - name: web
    connect_timeout: 1s
    lb_policy: ROUND_ROBIN
    health_checks:
    - timeout: 2s
      interval: 5s
      no_traffic_interval: 5s
      unhealthy_threshold: 3
      healthy_threshold: 2
      http_health_check:
        path: /health
    load_assignment:
      cluster_name: web
      endpoints:
      - lb_endpoints:
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9101}}}
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9102}}}
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9103}}}
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9104}}}
  - name: orders
    connect_timeout: 1s
    lb_policy: ROUND_ROBIN
    health_checks:
    - timeout: 2s
      interval: 5s
      no_traffic_interval: 5s
      unhealthy_threshold: 3
      healthy_threshold: 2
      http_health_check:
        path: /health
    load_assignment:
      cluster_name: orders
      endpoints:
      - lb_endpoints:
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9201}}}
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9202}}}
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9203}}}
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9204}}}
  - name: ledger
    connect_timeout: 1s
    lb_policy: ROUND_ROBIN
    health_checks:
    - timeout: 2s
      interval: 5s
      no_traffic_interval: 5s
      unhealthy_threshold: 3
      healthy_threshold: 2
      http_health_check:
        path: /health
    load_assignment:
      cluster_name: ledger
      endpoints:
      - lb_endpoints:
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9301}}}
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9302}}}
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9303}}}
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9304}}}
