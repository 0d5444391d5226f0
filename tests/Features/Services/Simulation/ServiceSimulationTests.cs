using Fabric.Services;

namespace Fabric.Simulation;

/// <summary>A Service whose endpoints change.</summary>
[Trait("Feature", "services")]
public sealed class ServiceSimulationTests
{
    [Fact]
    [Trait("Tier", "all")]
    public void Every_node_serves_the_last_endpoints() => Seeds.RunParallel(
        $"{nameof(ServiceSimulationTests)}.{nameof(Every_node_serves_the_last_endpoints)}", 30, run => new FeatureScenario(run).Play(new Workload()));

    private sealed class Workload : IFeatureWorkload
    {
        private const string ClusterIp = "10.96.0.10";

        // Null: the Service does not exist.
        private string[]? _endpoints;

        public void Change(FeatureScenario world)
        {
            _endpoints = world.Random.Chance(0.8) ? [.. Enumerable.Range(1, 4).Where(_ => world.Random.Chance(0.6)).Select(i => $"198.51.100.{i}")] : null;
            if (_endpoints is null)
            {
                world.Kubernetes.Delete("", "v1", "services", "dns");
                return;
            }
            world.Kubernetes.Apply($$$"""
                {apiVersion: v1, kind: Service, metadata: {name: dns},
                 spec: {type: ClusterIP, clusterIP: {{{ClusterIp}}}, clusterIPs: [{{{ClusterIp}}}], ports: [{name: dns, port: 53, protocol: UDP}]}}
                ---
                {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: dns-1, labels: {kubernetes.io/service-name: dns}}, addressType: IPv4,
                 ports: [{name: dns, port: 53, protocol: UDP}], endpoints: [{{{string.Join(", ", _endpoints.Select(e => $"{{addresses: [{e}]}}"))}}}]}
                """);
        }

        public string? FindDifference(FeatureScenario world)
        {
            var wanted = _endpoints is null ? "" : $"[{string.Join(' ', _endpoints)}]";
            foreach (var machine in world.Cluster.Present)
            {
                var served = string.Concat(machine.Agent.Core!.Fold.State.Services.Frontends
                    .Select(f => $"[{string.Join(' ', f.Endpoints.Select(e => e.Address).Order())}]"));
                var hasFlows = machine.Switch.Texts.Any(flow => flow.Contains(ClusterIp, StringComparison.Ordinal));
                if (served != wanted || hasFlows != (_endpoints is not null))
                    return $"{machine.Spec.Name} serves '{served}' {(hasFlows ? "with" : "without")} flows, and should serve '{wanted}'";
            }
            return null;
        }
    }
}
