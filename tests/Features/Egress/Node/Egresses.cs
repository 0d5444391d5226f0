using System.Collections.Immutable;
using System.Net;
using Fabric.Egress;
using Fabric.Egress.Agent;
using Fabric.Linux.Nftables;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Egress addresses on the nodes of a lab: who is selected, and which node has the addresses.</summary>
internal sealed class Egresses(PipelineLab lab)
{
    internal const string Address4 = "172.30.0.100", Address6 = "fd00:30::100";

    internal static readonly EgressNumber Number = new(300);

    private static readonly Cidr[] s_services = [Cidr.Parse("10.96.0.0/12"), Cidr.Parse("fd00:10:96::/48")];

    private readonly Dictionary<PipelineNode, ImmutableArray<Flow>> _flows = [];

    /// <summary>Brings both nodes to this.</summary>
    /// <param name="holder">Null: nobody has the addresses.</param>
    internal async Task SetAsync(PipelineNode? holder, params PipelinePod[] selected)
    {
        foreach (var (node, peer) in new[] { (lab.Node1, lab.Node2), (lab.Node2, lab.Node1) })
        {
            SetAddresses(node, holder == node);
            var network = node.Parameters;
            ImmutableArray<Flow> flows =
            [
                .. EgressFlows.SharedFlows(network, [.. s_services, .. Nodes()], 20), .. EgressFlows.ForPeer(network, peer.AsPeer),
                .. selected.Where(pod => network.Gateway!.PodCidrs.Any(b => b.Contains(pod.Endpoint.Addresses[0])))
                    .SelectMany(pod => EgressFlows.ForPod(network, pod.Endpoint, Number, 20)),
                .. new[] { false, true }.Select(v6 => holder == node
                    ? EgressFlows.ForLocalIp(network, Number, v6, 21)
                    : EgressFlows.ForRemoteIp(network, Number, v6, holder?.AsPeer, 21)),
            ];
            var before = _flows.GetValueOrDefault(node, []);
            await node.ChangeAsync(before.ExceptBy(flows.Select(f => f.Key), f => f.Key), flows);
            _flows[node] = flows;
            node.Ovs.Appctl("revalidator/wait");
        }
    }

    internal async Task ClearAsync()
    {
        foreach (var (node, flows) in _flows)
        {
            await node.ChangeAsync(flows, []);
            SetAddresses(node, false);
        }
        _flows.Clear();
        lab.SetNodeRules();
    }

    private IEnumerable<Cidr> Nodes() => new[] { lab.Node1.Address, lab.Node2.Address, "fd00:30::1", "fd00:30::2" }
        .Select(text => IpAddress.Parse(text)).Select(a => new Cidr(a, a.Width));

    private void SetAddresses(PipelineNode node, bool isHolder)
    {
        var verb = isHolder ? "replace" : "delete";
        node.Namespace.Run("sh", "-c", $"""
            ip address {verb} {Address4}/32 dev {node.UnderlayDevice} 2>/dev/null
            ip address {verb} {Address6}/128 dev {node.UnderlayDevice} {(isHolder ? "nodad preferred_lft 0" : "")} 2>/dev/null
            true
            """);
        node.SetNodeRules(spec => spec with
        {
            EgressMac = new MacAddress(EgressLayout.MacOf(Number).Bits & ~0xfffUL).ToString(),
            Egress = isHolder ? [new NodeEgress(Number.Value, IPAddress.Parse(Address4)), new NodeEgress(Number.Value, IPAddress.Parse(Address6))] : [],
        }, true, IPAddress.Parse(lab.Node1.Address), IPAddress.Parse(lab.Node2.Address));
    }
}
