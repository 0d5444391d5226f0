using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Services.Agent;

namespace Fabric.Services.Tests;

[Trait("Feature", "services")]
public sealed class ServiceTableTests
{
    private readonly ServiceTable _services = new(ServiceState.Empty);
    private ServiceState _state = ServiceState.Empty;

    [Fact]
    public void A_service_is_served_at_all_its_addresses_with_the_endpoints_of_its_family()
    {
        Put("""
            {"metadata": {"name": "web", "namespace": "shop"},
             "spec": {"type": "LoadBalancer", "clusterIPs": ["10.96.0.10", "fd00:96::a"], "externalIPs": ["192.0.2.7"], "externalTrafficPolicy": "Local",
                      "healthCheckNodePort": 32000, "sessionAffinity": "ClientIP", "loadBalancerSourceRanges": [" 198.51.100.7/24"],
                      "ports": [{"name": "http", "port": 80, "nodePort": 30080, "targetPort": "web"}]},
             "status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.8"}, {"ip": "192.0.2.9", "ipMode": "Proxy"}, {"hostname": "lb.example.org"}]}}}
            """);
        PutSlice("web-4", "IPv4", """{"addresses": ["10.244.1.5"], "nodeName": "node-a"}, {"addresses": ["10.244.2.5"], "nodeName": "node-b"}""");
        PutSlice("web-6", "IPv6", """{"addresses": ["fd00::5"], "nodeName": "node-b"}""");
        Settle();
        var (v4, v6) = (_state.Find(1)!, _state.Find(2)!);
        Assert.Equal(["10.96.0.10", "external 192.0.2.7", "loadbalancer 192.0.2.8"], v4.Addresses.Select(a => $"{a}"));
        Assert.Equal(["10.244.1.5:8080 local", "10.244.2.5:8080"], v4.Endpoints.Select(e => $"{e}"));
        Assert.Equal((10800, 30080, 32000), (v4.AffinitySeconds, v4.NodePort, v4.HealthCheckNodePort));
        Assert.Equal(["198.51.100.0/24"], v4.SourceRanges!.Value.Select(r => $"{r}"));
        Assert.Equal((TrafficPolicy.Cluster, TrafficPolicy.Local), (v4.InternalPolicy, v4.ExternalPolicy));
        Assert.Equal(["fd00:96::a"], v6.Addresses.Select(a => $"{a}"));
        // The ranges admit nobody by IPv6.
        Assert.Empty(v6.SourceRanges!.Value);
        Assert.Equal(["[fd00::5]:8080"], v6.Endpoints.Select(e => $"{e}"));
    }

    [Theory]
    [InlineData("Local", "10.244.2.5:8080")]
    [InlineData("Cluster", null)]
    public void A_node_port_with_the_policy_Local_keeps_the_ready_endpoints_that_hints_exclude(string policy, string? hintedAway)
    {
        Put($$"""
            {"metadata": {"name": "web", "namespace": "shop"},
             "spec": {"clusterIPs": ["10.96.0.10"], "externalTrafficPolicy": "{{policy}}", "ports": [{"name": "http", "port": 80, "nodePort": 30080}]} }
            """);
        PutSlice("web-4", "IPv4", """
            {"addresses": ["10.244.1.5"], "nodeName": "node-a", "hints": {"forNodes": [{"name": "node-a"}]}},
            {"addresses": ["10.244.2.5"], "nodeName": "node-b", "hints": {"forNodes": [{"name": "node-b"}]}},
            {"addresses": ["10.244.2.6"], "nodeName": "node-b", "conditions": {"ready": false, "terminating": true}}
            """);
        Settle();

        var frontend = _state.Find(1)!;
        Assert.Equal(("10.244.1.5:8080 local", hintedAway), ($"{frontend.Endpoints.Single()}", frontend.HintedAway?.Single().ToString()));
    }

    [Fact]
    public void One_changed_endpoint_is_the_whole_event()
    {
        Put("""{"metadata": {"name": "web", "namespace": "shop"}, "spec": {"clusterIPs": ["10.96.0.10"], "ports": [{"name": "http", "port": 80}]}}""");
        PutSlice("web-4", "IPv4", """{"addresses": ["10.244.1.5"]}, {"addresses": ["10.244.2.5"]}""");
        Settle();
        var before = _state;
        PutSlice("web-4", "IPv4", """{"addresses": ["10.244.1.5"]}, {"addresses": ["10.244.3.5"]}""");
        Settle();
        var change = Assert.Single(_state.EventsSince(before, "EndpointSlice shop/web-4 changed"));
        Assert.Empty(change.Frontends);
        Assert.Equal(("10.244.3.5:8080", "10.244.2.5:8080"), ($"{change.Endpoints.Single().Set.Single()}", $"{change.Endpoints.Single().Removed.Single()}"));
    }

    [Fact]
    public void An_endpoint_in_two_slices_is_ready_if_one_says_so()
    {
        Put("""{"metadata": {"name": "web", "namespace": "shop"}, "spec": {"clusterIPs": ["10.96.0.10"], "ports": [{"name": "http", "port": 80}]}}""");
        PutSlice("a", "IPv4", """{"addresses": ["10.244.1.5"], "conditions": {"ready": false, "serving": true, "terminating": true}}""");
        PutSlice("b", "IPv4", """{"addresses": ["10.244.1.5"]}""");
        PutSlice("c", "IPv4", """{"addresses": ["10.244.1.5"], "conditions": {"ready": false}}""");
        Settle();
        Assert.Equal("10.244.1.5:8080", $"{_state.Find(1)!.Endpoints.Single()}");
    }

    [Fact]
    public void A_terminating_endpoint_serves_unless_it_says_otherwise()
    {
        Put("""{"metadata": {"name": "web", "namespace": "shop"}, "spec": {"clusterIPs": ["10.96.0.10"], "ports": [{"name": "http", "port": 80}]}}""");
        PutSlice("a", "IPv4", """
            {"addresses": ["10.244.1.5"], "conditions": {"ready": false, "terminating": true}},
            {"addresses": ["10.244.1.6"], "conditions": {"ready": false, "serving": false, "terminating": true}}
            """);
        Settle();
        Assert.Equal("10.244.1.5:8080 terminating", $"{_state.Find(1)!.Endpoints.Single()}");
    }

    [Fact]
    public void A_Local_policy_drops_only_while_other_nodes_have_endpoints()
    {
        Put("""
            {"metadata": {"name": "web", "namespace": "shop"},
             "spec": {"clusterIPs": ["10.96.0.10"], "internalTrafficPolicy": "Local", "ports": [{"name": "http", "port": 80}]}}
            """);
        foreach (var (ready, drops) in new[] { ("true", true), ("false", false) })
        {
            PutSlice("a", "IPv4", $$$"""{"addresses": ["10.244.2.5"], "nodeName": "node-b", "conditions": {"ready": {{{ready}}}}}""");
            Settle();
            Assert.Equal((0, drops), (_state.Find(1)!.Endpoints.Length, _state.Find(1)!.DropsWithoutEndpoints(TrafficPolicy.Local)));
        }
    }

    [Fact]
    public void Bad_fields_cost_only_themselves_and_are_named()
    {
        Put("""
            {"metadata": {"name": "web", "namespace": "shop"},
             "spec": {"clusterIPs": ["10.96.0.10", "10.96.0.11"], "externalIPs": ["127.0.0.1", "nonsense"], "loadBalancerSourceRanges": ["10.0.0.0"],
                      "ports": [{"name": "http", "port": 80}, {"name": "twice", "port": 80}, {"name": "none", "port": 70000}, {"name": "dccp", "port": 1, "protocol": "DCCP"},
                                {"name": "http", "port": 81}]}}
            """);
        PutSlice("web-4", "IPv4", """{"addresses": ["127.0.0.1"]}, {"addresses": ["10.244.2.5"]}, {"addresses": ["fd00::1"]}""");
        Settle();
        var frontend = Assert.Single(_state.Frontends);
        Assert.Equal("10.244.2.5:8080", $"{frontend.Endpoints.Single()}");
        Assert.Equal(
            [
                "spec.clusterIPs[1] is 10.96.0.11: only the first ClusterIP of each IP family is served",
                "spec.externalIPs[0] is 127.0.0.1: a loopback address, so the Service is not served there",
                "spec.externalIPs[1] is nonsense: not an IP address, so the Service is not served there",
                "spec.ports[1].port is 80: an earlier port of the Service has the same number and protocol, and that one is served",
                "spec.ports[2].port is 70000: write a port from 1 to 65535",
                "spec.ports[3].protocol is DCCP: only TCP, UDP and SCTP are served",
                "spec.ports[4].name is http: an earlier port has the same name and protocol, and that one is served",
                "spec.loadBalancerSourceRanges[0] is 10.0.0.0: not a valid CIDR, so it matches no client",
                "EndpointSlice web-4, endpoints[0].addresses[0] is 127.0.0.1: a loopback address, so this endpoint is skipped",
                "EndpointSlice web-4, endpoints[2].addresses[0] is fd00::1: not an IPv4 address, so this endpoint is skipped",
            ], _services.Problems["shop/web"].Select(p => $"{p}"));
    }

    [Fact]
    public void The_older_of_two_services_has_an_address_that_both_claim()
    {
        Put("""
            {"metadata": {"name": "old", "namespace": "shop", "creationTimestamp": "2026-01-01T00:00:00Z"},
             "spec": {"clusterIPs": ["10.96.0.10"], "externalIPs": ["192.0.2.7"], "ports": [{"port": 80}]}}
            """);
        Put("""
            {"metadata": {"name": "new", "namespace": "shop", "creationTimestamp": "2026-01-02T00:00:00Z"},
             "spec": {"clusterIPs": ["10.96.0.11"], "externalIPs": ["192.0.2.7", "10.96.0.10"], "ports": [{"port": 80}]}}
            """);
        Settle();
        Assert.Equal(["10.96.0.10, external 192.0.2.7", "10.96.0.11"], _state.Frontends.Select(f => string.Join(", ", f.Addresses)));
        Assert.Equal("its address 192.0.2.7, port is 80: Service shop/old already uses it; change the address or port of one of them",
            $"{_services.Problems["shop/new"][0]}");
        _services.SetService("shop", "old", null);
        Settle();
        Assert.Equal(["10.96.0.11, external 192.0.2.7, external 10.96.0.10"], _state.Frontends.Select(f => string.Join(", ", f.Addresses)));
        Assert.Empty(_services.Problems);
    }

    [Fact]
    public void No_Service_takes_the_address_and_port_of_an_API_server()
    {
        Put("""
            {"metadata": {"name": "web", "namespace": "shop", "creationTimestamp": "2026-01-01T00:00:00Z"},
             "spec": {"clusterIPs": ["10.96.0.10"], "externalIPs": ["192.0.2.7"], "ports": [{"name": "a", "port": 6443}, {"name": "b", "port": 80}]}}
            """);
        Put("""
            {"metadata": {"name": "kubernetes", "namespace": "default", "creationTimestamp": "2026-01-02T00:00:00Z"},
             "spec": {"clusterIPs": ["10.96.0.1"], "ports": [{"port": 443}]}}
            """);
        ServeApiAt("192.0.2.7");
        Assert.Equal([80], PortsAtExternalIp());
        Assert.Contains("Service default/kubernetes already uses it", $"{Assert.Single(_services.Problems["shop/web"])}", StringComparison.Ordinal);

        ServeApiAt("192.0.2.8");
        Assert.Equal([80, 6443], PortsAtExternalIp());
        Assert.Empty(_services.Problems);

        void ServeApiAt(string address)
        {
            _services.SetSlice("default", "kubernetes",
                new SliceDefinition("kubernetes", false, [new("", PortRange.Tcp, 6443)], [new(IpAddress.Parse(address), EndpointTraits.IsReady)]));
            Settle();
        }

        IEnumerable<int> PortsAtExternalIp() => _state.Frontends.Where(f => f.Addresses.Length > 1).Select(f => (int)f.Port).Order();
    }

    [Fact]
    public void Of_too_many_endpoints_some_serve_and_the_number_is_named()
    {
        Put("""{"metadata": {"name": "web", "namespace": "shop"}, "spec": {"clusterIPs": ["10.96.0.10"], "ports": [{"name": "http", "port": 80}]}}""");
        var first = IpAddress.Parse("10.0.0.1");
        ImmutableArray<EndpointDefinition> many =
        [
            .. Enumerable.Range(0, ServiceFrontend.MaxEndpoints).Select(i => new EndpointDefinition(first.Plus((UInt128)i), EndpointTraits.IsReady)),
            new EndpointDefinition(IpAddress.Parse("10.244.1.5"), EndpointTraits.IsReady | EndpointTraits.IsLocal),
        ];
        _services.SetSlice("shop", "web-4", new SliceDefinition("web", false, [new PortDefinition("http", PortRange.Tcp, 8080)], many));
        Settle();
        var endpoints = Assert.Single(_state.Frontends).Endpoints;
        Assert.Equal(ServiceFrontend.MaxEndpoints, endpoints.Length);
        Assert.Equal("10.244.1.5:8080 local", $"{endpoints[^1]}");
        Assert.Equal("its number of endpoints is 10001: only 10000 are used; split the Service", $"{_services.Problems["shop/web"].Single()}");
    }

    [Theory]
    [InlineData("10.96.0.", "10.0.0.1")]
    [InlineData("fd00:96::", "fd00::1")]
    public void A_namespace_with_too_many_endpoints_on_its_ports_gets_fewer_and_others_keep_theirs(string prefix, string firstEndpoint)
    {
        var first = IpAddress.Parse(firstEndpoint);
        ImmutableArray<EndpointDefinition> endpoints =
            [.. Enumerable.Range(0, 1000).Select(i => new EndpointDefinition(first.Plus((UInt128)i), EndpointTraits.IsReady))];
        PutWide("quiet", "web", 1, ports: 1);
        PutWide("loud", "first", 2, ports: 150);
        Assert.Equal([1000], CountsIn("loud"));

        PutWide("loud", "second", 3, ports: 150);
        Assert.Equal([512], CountsIn("loud"));
        Assert.Equal([1000], CountsIn("quiet"));
        Assert.Contains("only 512 are used; the namespace's Services have over", $"{_services.Problems["loud/first"].Single()}", StringComparison.Ordinal);

        _services.SetService("loud", "second", null);
        Settle();
        Assert.Equal([1000], CountsIn("loud"));
        Assert.Empty(_services.Problems);

        IEnumerable<int> CountsIn(string ns) => _state.Frontends.Where(f => f.Namespace == ns).Select(f => f.Endpoints.Length).Distinct();

        void PutWide(string ns, string name, int host, int ports)
        {
            ImmutableArray<PortDefinition> all = [.. Enumerable.Range(1, ports).Select(i => new PortDefinition($"p{i}", PortRange.Tcp, (ushort)i))];
            var list = string.Join(',', all.Select(port => $$"""{"name": "{{port.Name}}", "port": {{port.Port}}}"""));
            _services.SetService(ns, name, Read($$$"""{"metadata": {}, "spec": {"clusterIPs": ["{{{prefix}}}{{{host}}}"], "ports": [{{{list}}}]}}"""));
            _services.SetSlice(ns, name, new SliceDefinition(name, first.IsV6, all, endpoints));
            Settle();
        }
    }

    [Fact]
    public void A_freed_id_is_given_again_after_all_others()
    {
        for (var i = 1; i <= 3; i++)
            Put($$$"""{"metadata": {"name": "s{{{i}}}", "namespace": "shop"}, "spec": {"clusterIPs": ["10.96.0.{{{i}}}"], "ports": [{"port": 80}]}}""");
        Settle();
        _services.SetService("shop", "s3", null);
        Settle();
        var restarted = new ServiceTable(_state);
        restarted.SetService("shop", "s4", Read("""{"metadata": {}, "spec": {"clusterIPs": ["10.96.0.4"], "ports": [{"port": 80}]}}"""));
        Assert.NotNull(restarted.Update(_state).Find(4));
    }

    private static ServiceDefinition? Read(string json) => ServiceObjectReader.Read(JsonSerializer.Deserialize(json, ServiceObject.Resource.Json)!);

    private void Put(string json)
    {
        var service = JsonSerializer.Deserialize(json, ServiceObject.Resource.Json)!;
        _services.SetService(service.Metadata.Namespace!, service.Metadata.Name!, ServiceObjectReader.Read(service));
    }

    private void PutSlice(string name, string family, string endpoints)
    {
        var slice = JsonSerializer.Deserialize($$$"""
            {"metadata": {"name": "{{{name}}}", "namespace": "shop", "labels": {"kubernetes.io/service-name": "web"}}, "addressType": "{{{family}}}",
             "endpoints": [{{{endpoints}}}], "ports": [{"name": "http", "port": 8080, "protocol": "TCP"}]}
            """, EndpointSliceObject.Resource.Json)!;
        _services.SetSlice("shop", name, new EndpointSliceReader("node-a", null).Read(slice));
    }

    private void Settle() => _state = _services.Update(_state);
}
