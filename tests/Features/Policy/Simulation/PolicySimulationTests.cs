namespace Fabric.Simulation;

/// <summary>A NetworkPolicy that admits only web pods to db pods, checked by packets through the flow tables.</summary>
[Trait("Feature", "policies")]
public sealed class PolicySimulationTests
{
    [Fact]
    [Trait("Tier", "all")]
    public void Packets_pass_exactly_as_the_last_policy_says() => Seeds.RunParallel(
        $"{nameof(PolicySimulationTests)}.{nameof(Packets_pass_exactly_as_the_last_policy_says)}", 30, run => new FeatureScenario(run).Play(new Workload()));

    private sealed class Workload : IFeatureWorkload
    {
        private bool _exists;

        public void Change(FeatureScenario world)
        {
            _exists = world.Random.Chance(0.75);
            if (!_exists)
            {
                world.Kubernetes.Delete("networking.k8s.io", "v1", "networkpolicies", "db");
                return;
            }
            world.Kubernetes.Apply("""
                {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: db},
                 spec: {podSelector: {matchLabels: {app: db}}, policyTypes: [Ingress], ingress: [{from: [{podSelector: {matchLabels: {app: web}}}]}]}}
                """);
        }

        public string? FindDifference(FeatureScenario world)
        {
            var walk = new PacketWalk(world.Cluster.Machines);
            return (from client in world.Pods
                    from server in world.Pods
                    where client != server
                    from source in client.Endpoints
                    from target in server.Endpoints
                    where source.Address.IsV6 == target.Address.IsV6
                    let dropped = walk.WhyNotReached(source, target)
                    where (dropped is not null) != (_exists && (client.App, server.App) is ("db", "db"))
                    select $"from {client.App} {source.Address} to {server.App} {target.Address}: {dropped ?? "it passes"}").FirstOrDefault();
        }
    }
}
