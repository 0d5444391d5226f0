using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Bench;

/// <summary>One node's policies with an index of all pods beside them, and its state, without the way between agents.</summary>
internal sealed class PolicyNode
{
    public static readonly NodeName Name = new("bench");
    public static readonly Cidr ClusterCidr = Cidr.Parse("10.128.0.0/9");
    private ImmutableSortedSet<PeerSelector> _followed = [];

    public PeerIndex Peers { get; } = new();

    public NodePolicies Policies { get; } = new();

    public NodeState State { get; set; } = NodeState.Initial with
    {
        Bridge = NodeState.Initial.Bridge with { Configured = Configuration() },
        Ports = MadeUpPolicies.OwnPods.Select(PortOf).ToImmutableSortedDictionary(port => port.Request!.Attachment, port => port),
    };

    public void ReadPods()
    {
        foreach (var (name, labels) in MadeUpPolicies.AllNamespaces)
            Peers.SetNamespace(name, labels);
        foreach (var pod in MadeUpPolicies.AllPods)
            Peers.SetPod(pod);
    }

    /// <summary>What a starting agent does: reads everything that concerns its pods, and learns who the peers are.</summary>
    public PoliciesChanged Compile(MadeUpPolicies policies)
    {
        foreach (var (name, labels) in MadeUpPolicies.AllNamespaces)
            Policies.SetNamespace(name, labels);
        foreach (var policy in policies.Objects)
            Policies.Set(PolicyReader.Read(policy));
        foreach (var pod in MadeUpPolicies.OwnPods)
            Policies.SetPod(pod);
        return Settle();
    }

    /// <summary>The change that the last objects have led to.</summary>
    public PoliciesChanged Settle()
    {
        var followed = Policies.FollowedSelectors;
        var @new = followed.Except(_followed);
        foreach (var selector in @new)
            Peers.Follow(selector);
        foreach (var selector in _followed.Except(followed))
            Peers.Unfollow(selector);
        foreach (var selector in @new.Union(Peers.TakeChanged().Where(followed.Contains)))
            Policies.SetMembers(selector, Peers.Members(selector));
        _followed = followed;
        return Policies.ChangeFrom(State.Policies, "a benchmark");
    }

    /// <summary>The flows that one for each selected pod, peer and port would be.</summary>
    public long Product => State.Policies.Pods.Values.Sum(pod => pod.Rules.Sum(applied =>
    {
        var rule = State.Policies.Rules[applied.Rule];
        return (long)(rule.Peers?.Sum(set => State.Policies.Sets[set].Count) ?? 1) * (rule.Ports?.Length ?? 1);
    }));

    public static BridgeEvent.BridgeConfigured Configuration() => new("br-fabric", "netdev", 1, new InterfaceName("fabric-gw0"),
        MacAddress.Parse("0a:58:0a:80:00:01"), new OfPort(2), new InterfaceName("fabric-tun0"), new OfPort(1), OverlayKind.Vxlan,
        4789, new Vni(1), 1450, 65000, [ClusterCidr], [Cidr.Parse("10.128.0.0/24")], [IpAddress.Parse("192.0.2.10")]);

    public static PortState PortOf(PodInfo pod, int index)
    {
        var (attachment, number) = (AttachmentId.Parse($"{pod.Name}/eth0"), (ushort)(64 + index));
        return PortState.Absent
            .Apply(new PortEvent.AttachmentRequested(attachment, new NetworkName("pods"), "digest", new SandboxRef("/run/netns/none", 4, number),
                new InterfaceName($"fab{index}"), MacAddress.LocallyAdministered(number), 1400, new PodRef(pod.Namespace, pod.Name, pod.Name),
                Fabric.Entities.Bridge.Id("br-fabric"), [], [], "none", [new AddressPrefix(pod.Addresses[0], 24)], [], 1, "boot"))
            .Apply(new PortEvent.OfPortAssigned(new OfPort(number)));
    }
}
