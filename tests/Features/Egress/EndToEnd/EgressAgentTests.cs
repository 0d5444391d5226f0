using Fabric.Egress.Agent;
using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class VxlanEgressLab() : OutsideServerLab("vxlan");

public sealed class GeneveEgressLab() : OutsideServerLab("geneve");

public sealed class GreEgressLab() : OutsideServerLab("gre");

[Trait("Feature", "egress")]
[Trait("Tier", "all")]
[Trait("Shard", "native")]
public sealed class VxlanEgressAgentTests(VxlanEgressLab lab) : EgressAgentTests(lab), IClassFixture<VxlanEgressLab>;

[Trait("Feature", "egress")]
[Trait("Tier", "all")]
public sealed class GeneveEgressAgentTests(GeneveEgressLab lab) : EgressAgentTests(lab), IClassFixture<GeneveEgressLab>;

[Trait("Feature", "egress")]
[Trait("Tier", "all")]
public sealed class GreEgressAgentTests(GreEgressLab lab) : EgressAgentTests(lab), IClassFixture<GreEgressLab>;

/// <summary>EgressAddress objects, from the API to the packet. Each overlay carries the key with the object's number in a field of its own.</summary>
public abstract class EgressAgentTests(OutsideServerLab lab)
{
    private const string Address4 = "10.90.0.64", Address6 = "fd00:90::64";

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task Selected_pods_of_all_nodes_leave_under_one_address_wherever_that_is_or_not_at_all() => lab.TestAsync(async () =>
    {
        using var near = await lab.AttachAsync(lab.First, "near", "web");
        using var far = await lab.AttachAsync(lab.Second, "far", "web");
        using var other = await lab.AttachAsync(lab.First, "other", "db");
        lab.Server.Apply($$$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: egress}
            spec: {addresses: [{{{Address4}}}, '{{{Address6}}}'], egressSelector: {}}
            ---
            apiVersion: fabric.cni.dev/v1alpha1
            kind: EgressAddress
            metadata: {name: billing}
            spec: {namespaceSelector: {}, podSelector: {matchLabels: {app: web} } }
            """);
        await LeaveUnderAsync(Address4, Address6, near, far);
        Assert.Equal($"outside {lab.First.Lab.Address}", await AskAsync(other, v6: false));
        Assert.Equal($"outside {lab.First.Lab.AddressV6}", await AskAsync(other, v6: true));

        // Within the cluster nothing changes.
        using (var server = LabTraffic.Serve(far.Namespace, OutsideServerLab.Port, "far"))
            Assert.Equal($"far {near.Address}", await LabTraffic.AskAsync(near.Namespace, far.Address, OutsideServerLab.Port));
        near.MustPing(lab.Second.Lab.Address.ToString());

        Assert.Contains($"where it leaves the cluster with the source address {Address4} of EgressAddress billing", await TraceAsync(near), StringComparison.Ordinal);

        // Agents come and go, and another node takes over.
        foreach (var node in lab.Nodes)
            await node.CrashAndRestartAsync();
        await LeaveUnderAsync(Address4, Address6, near, far);
        await FreezeHolderAsync(near, far);
        await DrainAsync(lab.First);
        await LabWait.UntilAsync(async () => await HolderAsync() == lab.Second.Lab.Name, "the other node has both addresses", Long);
        await LeaveUnderAsync(Address4, Address6, near, far);

        // Nobody has it: no other address will do.
        await DrainAsync(lab.Second);
        await LabWait.UntilAsync(async () => await HolderAsync() == "", "no node has the address", Long);
        await LabWait.UntilAsync(
            async () => await AskAsync(near, v6: false) is null && await AskAsync(far, v6: true) is null, "the pods are cut off from the outside", Long);
        Assert.Equal($"outside {lab.First.Lab.Address}", await AskAsync(other, v6: false));
        // The last redirect has to expire first.
        await LabWait.UntilAsync(async () => (await TraceAsync(near)).Contains($"no node has {Address4} of EgressAddress billing", StringComparison.Ordinal),
            "the trace says that no node has the address", Long);

        await lab.Api.DeleteAsync(EgressAddressObject.Resource, null, "billing", null, default);
        await LeaveUnderAsync(lab.First.Lab.Address.ToString(), lab.First.Lab.AddressV6!.ToString(), near);
    });

    /// <summary>The other node takes both addresses, and the pods of the frozen one follow them.</summary>
    private async Task FreezeHolderAsync(params Pod[] pods)
    {
        var frozen = lab.Nodes.First(node => Holds(node, Address4));
        var other = lab.Nodes.Single(node => node != frozen);
        // An agent that stops inside a transaction would lock the other one out of the store.
        using (new StoreLock(frozen))
            frozen.Agent!.Pause();
        try
        {
            await LabWait.UntilAsync(() => Task.FromResult(Holds(other, Address4) && Holds(other, Address6)), "the other node has both addresses", Long);
            await LabWait.UntilAsync(() => Task.FromResult(!Holds(frozen, Address4) && !Holds(frozen, Address6)), "the addresses have expired", Long);
            await LeaveUnderAsync(Address4, Address6, pods);
        }
        finally
        {
            frozen.Agent.Resume();
        }

        static bool Holds(EndToEndNode node, string address) => node.Namespace.Ip("-o", "address", "show", "to", address).Length > 0;
    }

    private static async Task LeaveUnderAsync(string v4, string v6, params Pod[] pods)
    {
        foreach (var pod in pods)
        {
            await LabWait.UntilAsync(async () => await AskAsync(pod, v6: false) == $"outside {v4}", $"{pod.Address} leaves under {v4}", Long);
            await LabWait.UntilAsync(async () => await AskAsync(pod, v6: true) == $"outside {v6}", $"{pod.AddressV6} leaves under {v6}", Long);
        }
    }

    private static Task<string?> AskAsync(Pod pod, bool v6) =>
        LabTraffic.AskAsync(pod.Namespace, v6 ? OutsideServerLab.Server6 : OutsideServerLab.Server4, OutsideServerLab.Port, within: TimeSpan.FromSeconds(2));

    /// <summary>The nodes that the object names; empty: none.</summary>
    private async Task<string> HolderAsync() =>
        (await lab.Api.GetAsync(EgressAddressObject.Resource, null, "billing", default)).Status?.Node ?? "";

    private static async Task DrainAsync(EndToEndNode node) => (await FabricTool.RunAsync(node, "node", "drain", node.Lab.Name)).MustEndWith(0);

    private async Task<string> TraceAsync(Pod pod) =>
        (await FabricTool.RunAsync(lab.First, "trace", pod.Address, OutsideServerLab.Server4, "--port", "8080")).Stdout;
}
