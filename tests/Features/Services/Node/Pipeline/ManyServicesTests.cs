using System.Globalization;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Scratch;
using Fabric.Services;
using Fabric.TestSetup;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Open vSwitch takes many Services in one bundle, and a changed endpoint adds no flow. <c>make bench ONLY=services</c> has the times.</summary>
[Trait("Feature", "services")]
[Trait("Tier", "all")]
public sealed class ManyServicesTests
{
    private const int Services = 10_000, Endpoints = 10, Changes = 200;

    [SkippableFact]
    public async Task Ten_thousand_Services_and_one_changed_endpoint()
    {
        Skip.If(!File.Exists("/usr/sbin/ovs-vswitchd"), "needs Open vSwitch");
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(5));
        await using var scratch = await ScratchSwitch.StartAsync(
            Directory.CreateTempSubdirectory("fab-t-many-").FullName, TimeProvider.System, deadline.Token);
        await scratch.AddBridgeAsync("br-many", [], Array.Empty<Flow>(), deadline.Token);
        await using var connection = await OpenFlowConnection.ConnectAsync($"unix:{scratch.Folder}/br-many.mgmt", TimeProvider.System);
        var state = PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network)).With(ServiceState.Empty.Apply(1,
            new ServicesChanged("test", [.. Enumerable.Range(1, Services).Select(Frontend)], [], []) { Scope = ServiceScope.Pods }));
        var plan = AgentTestOptions.NewFlowPlan();

        var flows = plan.Compute(state).Values.SelectMany(f => f).Select(f => f.Flow).ToArray();
        var groups = state.Services.Frontends.SelectMany(ServiceGroups.For).ToArray();
        await connection.ApplyBundleAsync([.. groups.Select(GroupMod.Set), .. flows.Select(FlowMod.Add)], deadline.Token);
        var there = (await connection.DumpGroupsAsync(deadline.Token)).ToDictionary(g => g.Id);
        Assert.All(state.Services.Frontends.SelectMany(ServiceGroups.For), group => Assert.True(there[group.Id].Equals(group)));

        for (var i = 1; i <= Changes; i++)
        {
            var change = new EndpointsChanged((uint)(i * 37), [new ServiceEndpoint(IpAddress.Parse("10.244.255.1"), 8080)], []);
            var next = state.With(state.Services.Apply(i + 1, new ServicesChanged("test", [], [], [change])));
            Assert.Equal(flows.Length, plan.Compute(next).Values.Sum(f => f.Length));
            await connection.ApplyBundleAsync(
                [.. next.Services.ChangesSince(state.Services).SelectMany(c => ServiceGroups.For(c.New!)).Select(GroupMod.Set)], deadline.Token);
            state = next;
        }
    }

    private static ServiceFrontend Frontend(int id) => new((uint)id, "shop", string.Create(CultureInfo.InvariantCulture, $"s{id}"), "", PortRange.Tcp, 80,
        [new ServiceAddress(Cidr.Parse("10.96.0.0/12").At((UInt128)id))], 0,
        [.. Enumerable.Range(0, Endpoints).Select(i => new ServiceEndpoint(Cidr.Parse("10.240.0.0/12").At((UInt128)(id * Endpoints + i)), 8080))]);
}
