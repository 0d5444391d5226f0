using System.Collections.Immutable;
using System.Net;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Services;
using Fabric.Services.Agent;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Node 1 of a lab, whose bridge serves Services to pods, to the node itself and to clients outside.</summary>
internal sealed class HostServices(PipelineLab lab)
{
    private const ulong CauseSet = 10;

    private readonly BridgeEvent.BridgeConfigured _bridge = PolicyStates.BridgeOf(lab.Node1.Parameters) with
    {
        NodeAddresses = [IpAddress.Parse("fd00:30::1")],
    };

    /// <summary>Which of the node's addresses have node ports; empty: all.</summary>
    public ImmutableArray<Cidr> NodePortCidrs { get; set; } = [];

    public bool HasLocalhostPorts { get; set; }

    /// <summary>What the node needs for Services, whatever they are.</summary>
    public async Task PrepareAsync()
    {
        var node = lab.Node1;
        var own = LocalNodeAddresses.Of(_bridge);
        await node.ChangeAsync([],
        [
            .. ServiceFlows.For(node.Parameters, 9), .. HostServiceFlows.For(node.Parameters, own, 9),
            .. new[] { lab.Pod1A, lab.Pod1B }.SelectMany(pod => ServiceFlows.ForPod(node.Parameters, pod.Endpoint)),
        ]);
        foreach (var (to, via, source) in new[]
        {
            ("10.96.0.0/12", "169.254.1.1", node.Identity(false)), ("169.254.1.0/24", "169.254.1.1", node.Identity(false)),
            ("fd00:10:96::/48", "fe80::fab", node.Identity(true)), ("100::/120", "fe80::fab", node.Identity(true)),
        })
        {
            node.Namespace.Ip("route", "replace", to, "via", via, "dev", "fabt-gw", "onlink", "src", source.ToString());
        }
    }

    /// <summary>Replaces what the node serves.</summary>
    public async Task ServeAsync(params ImmutableArray<ServiceFrontend> frontends)
    {
        var node = lab.Node1;
        var own = LocalNodeAddresses.Of(_bridge).ToHashSet();
        var flows = frontends.SelectMany(f => ServiceFlows.For(node.Parameters, f, own, CauseSet, ServiceScope.All)).ToArray();
        var kept = flows.Select(flow => flow.Key).ToHashSet();
        await using (var connection = await node.ConnectAsync())
        {
            var old = (await connection.DumpFlowsAsync(new FlowFilter { Cookie = 0xf4UL << 56 | CauseSet, CookieMask = ulong.MaxValue }))
                .Where(flow => flow.IdleTimeout == 0 && !kept.Contains(flow.Key));
            BridgeChange[] changes =
            [
                .. frontends.SelectMany(f => FrontendGroups.For(f, ServiceScope.All)).Select(GroupMod.Set),
                .. old.Select(flow => FlowMod.DeleteStrict(flow.Key)), .. flows.Select(FlowMod.Add),
            ];
            await connection.ApplyBundleAsync(changes);
        }
        var mappings = new HostMappings().Update(_bridge, ServiceState.Empty.With(frontends, []).With(ServiceScope.All, true));
        var setup = new ServiceHostSetup(RejectsWithoutEndpoints: true, mappings, [], NodePortCidrs, 0) { HasLocalhostPorts = HasLocalhostPorts };
        node.SetNodeRules(spec => setup.AddRules(spec) with
        {
            ServiceCidrs = [IPNetwork.Parse("10.96.0.0/12"), IPNetwork.Parse("fd00:10:96::/48")],
        }, true, IPAddress.Parse(lab.Node1.Address), IPAddress.Parse(lab.Node2.Address));
        node.Ovs.Appctl("revalidator/wait");
    }
}
