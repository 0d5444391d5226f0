using System.Runtime.CompilerServices;
using Fabric.Cluster;
using Fabric.Messages;
using static Fabric.Simulation.PoolWorld;

namespace Fabric.Simulation;

/// <summary>No range takes an address that the nodes depend on, whichever of the two comes first.</summary>
[Trait("Feature", "ip-pools")]
public sealed class DependencyTests
{
    private const string Pools = "podippools";

    [Theory]
    [InlineData("10.70.0.10", "10.70.0.0/24")]
    [InlineData("fd00:70::10", "fd00:70::/56")]
    public void A_range_with_an_API_server_is_refused(string server, string range) => Play(world =>
    {
        PutApiServer(world, server);

        world.PutPool("web", $"{{cidr: '{range}'}}");

        world.AwaitStatus(Pools, "web", $"Overlaps: {range} overlaps {server}, an address of the API server");
        var (agent, cidr) = (world.Cluster.Machines[0].Agent, Cidr.Parse(range));
        world.Finish(() => agent.Process.Run(async () => Assert.Contains("an address of the API server",
            $"{await agent.Cluster!.Operations.AddCidrAsync(new ClusterCidr(cidr, cidr.PrefixLength + 4), default)}", StringComparison.Ordinal)));
    });

    [Fact]
    public void An_API_server_that_moves_into_a_pool_is_bypassed_and_reported() => Play(world =>
    {
        world.PutPool("web", Subnets(1, 6));
        world.AwaitStatus(Pools, "web", "Available");

        PutApiServer(world, "10.60.1.40");

        world.AwaitStatus(Pools, "web", "Conflict: 10.60.1.0/26 overlaps 10.60.1.40, an address of the API server");
        Assert.All(world.Cluster.Machines, machine => Assert.Equal([IpAddress.Parse("10.60.1.40")], machine.Agent.Core!.Gateway.ControlPlane.AsEnumerable()));
        PutApiServer(world, "10.70.0.10");
        world.AwaitStatus(Pools, "web", "Available");
    });

    [Fact]
    public void A_ServiceCIDR_keeps_a_pool_out_for_as_long_as_it_exists() => Play(world =>
    {
        world.Kubernetes.Apply("{apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: more}, spec: {cidrs: [10.60.1.0/24]}}");
        world.Pass(1);
        world.PutPool("web", Subnets(1, 6));
        world.AwaitStatus(Pools, "web", "overlaps 10.60.1.0/24, the Services' CIDR");

        world.Kubernetes.Delete("networking.k8s.io", "v1", "servicecidrs", "more");

        world.AwaitStatus(Pools, "web", "Available");
    });

    [Fact]
    public void Nodes_follow_ServiceCIDRs_also_through_a_restart_without_the_API() =>
        Seeds.Run(nameof(Nodes_follow_ServiceCIDRs_also_through_a_restart_without_the_API), 3, run =>
        {
            var world = new PoolWorld(run, shape => shape with { RemovalAfter = null, ServiceCidrs = [Cidr.Parse("10.96.0.0/16")] });
            var machine = world.Cluster.Machines[0];
            foreach (var (name, cidrs) in new[] { ("more", "10.16.0.0/24, 'fd00:16::/112'"), ("nested", "10.96.1.0/24"), ("wrong", "10.244.0.0/16") })
                world.Kubernetes.Apply($"{{apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {{name: {name}}}, spec: {{cidrs: [{cidrs}]}}}}");
            world.Await(() => Routed() == "10.96.0.0/16 10.16.0.0/24 fd00:16::/112", "the new ranges are routed");
            Assert.Contains(machine.Agent.Core!.ReadStatus().Conditions, text => text.Contains("wrong: 10.244.0.0/16 overlaps", StringComparison.Ordinal));

            world.Kubernetes.IsDown = true;
            machine.CrashAgent(TimeSpan.FromSeconds(1));
            world.Pass(10);
            Assert.Equal("10.96.0.0/16 10.16.0.0/24 fd00:16::/112", Routed());

            world.Kubernetes.Heal();
            world.Kubernetes.Delete("networking.k8s.io", "v1", "servicecidrs", "more");
            world.Await(() => Routed() == "10.96.0.0/16", "the deleted ranges are gone");

            string Routed() => string.Join(' ', machine.Agent.Core!.Fold.State.Bridge.Configured!.ServiceCidrs!.Value);
        });

    [Fact]
    public void An_AddressPool_does_not_assign_the_address_of_an_API_server() => Play(world =>
    {
        PutApiServer(world, "192.0.2.1");

        world.Kubernetes.PutPool();
        world.Kubernetes.PutServices();

        world.AwaitStatus("addresspools", "public", "Exhausted");
        world.Await(() => world.Kubernetes.ShownByService().Values.Order().SequenceEqual(["", "192.0.2.2", "192.0.2.3", "192.0.2.4"]),
            "three addresses are used");
    });

    [Fact]
    public void A_cluster_CIDR_over_an_AddressPool_or_an_address_that_outlives_it_is_refused() => Play(world =>
    {
        world.Kubernetes.PutPool();
        world.Kubernetes.PutServices();
        world.AwaitStatus("addresspools", "public", "Exhausted");
        MustRefuse("192.0.2.0/26 overlaps 192.0.2.1-192.0.2.4, a range of AddressPool public");

        world.Delete("addresspools", "public");
        world.Pass(30);

        MustRefuse("192.0.2.0/26 overlaps 192.0.2.1, the address of Service default/");

        void MustRefuse(string reason) => Assert.All(world.Cluster.Machines.Select(machine => machine.Agent), agent => world.Finish(() => agent.Process.Run(
            async () => Assert.Contains(reason, $"{await agent.Cluster!.Operations.AddCidrAsync(new ClusterCidr(Cidr.Parse("192.0.2.0/26"), 28), default)}",
                StringComparison.Ordinal))));
    });

    [Fact]
    public void A_virtual_network_survives_the_deletion_of_its_CRD() => Seeds.Run(nameof(A_virtual_network_survives_the_deletion_of_its_CRD), 3, run =>
    {
        var (world, blue) = (new PoolWorld(run), new NetworkName("blue"));
        var (workloads, subnet) = (new Workloads(run, world), new NetworkSubnet(Cidr.Parse("10.9.0.0/24"), IpAddress.Parse("10.9.0.1"), [], 28));
        world.Kubernetes.Put(blue, subnet);
        world.Await(() => world.Kubernetes.Say(blue) == "True Created", "the network exists");

        workloads.DeleteDefinition("networks");
        world.Kubernetes.Delete(blue);

        world.Await(() => !world.Kubernetes.Has(blue), "the object does not hold its definition");
        world.Pass(10);
        Assert.Equal(blue, Assert.Single(world.Cluster.Machines[0].Agent.Cluster!.Read().Networks).Name);
    });

    internal static void PutApiServer(PoolWorld world, string address)
    {
        world.Kubernetes.Apply($$$"""
            {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: kubernetes, labels: {kubernetes.io/service-name: kubernetes}},
             addressType: {{{(address.Contains(':') ? "IPv6" : "IPv4")}}}, endpoints: [{addresses: ['{{{address}}}']}], ports: [{name: https, port: 6443}]}
            """);
        world.Pass(1);
    }

    private static void Play(Action<PoolWorld> scenario, [CallerMemberName] string test = "") => Seeds.Run(test, 3, run => scenario(new PoolWorld(run)));
}
