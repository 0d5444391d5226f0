using System.Collections.Immutable;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>What one node's agent makes of the policies, with its journal's state.</summary>
/// <param name="before">The same node before a restart: its journal is still there.</param>
internal sealed class CompiledNode(LabNode node, CompiledNode? before = null)
{
    // Each object is read once: nobody changes it, and many clusters have it.
    private static readonly ConditionalWeakTable<JsonObject, PolicyDefinition> Definitions = [];
    private static readonly ConditionalWeakTable<JsonObject, StrongBox<PodInfo?>> Pods = [];

    private readonly NodePolicies _policies = WithNodes();
    private ImmutableSortedSet<PeerSelector> _followed = [];

    public PolicyState State { get; private set; } = before?.State ?? PolicyState.Empty;

    public void Set(JsonObject o)
    {
        switch (o.Text("kind"))
        {
            case "Node" or "EndpointSlice":
                break;
            case "Namespace":
                _policies.SetNamespace(o.Name(), LabelsOf(o));
                break;
            case "Pod" when o["spec"].Text("nodeName") != node.Name:
                break;
            case "Pod" when PodOf(o) is { } pod:
                _policies.SetPod(pod);
                break;
            case "Pod":
                _policies.RemovePod(o.Namespace()!, o.Name());
                break;
            case "NetworkAttachmentDefinition":
                _policies.SetAttachmentNetwork($"{o.Namespace()}/{o.Name()}", new NetworkName(PodSight.NetworkOf(o)));
                break;
            default:
                var policy = Read(o);
                // An empty peer is the one thing in the random policies that there is to complain about.
                Assert.All(policy.Problems, problem => Assert.EndsWith("]", problem.Field));
                _policies.Set(policy);
                break;
        }
    }

    public void Remove(JsonObject o)
    {
        if (o.Text("kind") == "Pod")
            _policies.RemovePod(o.Namespace()!, o.Name());
        else
            _policies.Remove(new PolicyRef(o.Text("kind")!, o.Namespace(), o.Name()));
    }

    /// <summary>Learns who is in the sets that are new to it or have changed, and journals what that comes to.</summary>
    public PoliciesChanged Settle(PeerIndex peers, ImmutableArray<PeerSelector> changedSets, string because)
    {
        foreach (var selector in changedSets.Where(_policies.FollowedSelectors.Contains))
            _policies.SetMembers(selector, peers.Members(selector));
        var (previous, added) = (_followed, _policies.FollowedSelectors.Except(_followed));
        _followed = _policies.FollowedSelectors;
        foreach (var selector in added)
            peers.Follow(selector);
        foreach (var selector in previous.Except(_followed))
            peers.Unfollow(selector);
        foreach (var selector in added)
            _policies.SetMembers(selector, peers.Members(selector));
        var change = _policies.ChangeFrom(State, because);
        // The state is folded from what the journal has stored.
        if (!change.IsEmpty)
            State = State.Apply(State.SequenceNr + 1,
            JsonSerializer.SerializeToElement(change, PolicyJson.Default.PoliciesChanged).Deserialize(PolicyJson.Default.PoliciesChanged)!);
        Assert.True(_policies.ChangeFrom(State, because).IsEmpty, "what has just been journalled is to be journalled again");
        return change;
    }

    /// <summary>Follows no set any more.</summary>
    public void Leave(PeerIndex peers)
    {
        foreach (var selector in _followed)
            peers.Unfollow(selector);
    }

    private static NodePolicies WithNodes()
    {
        var policies = new NodePolicies();
        policies.SetNodes([.. LabNode.All.Select(node => new PeerNode(
            [.. node.Addresses.Select(IpAddress.From)], [.. AddressesOf(node.Identity)], [.. AddressesOf(node.Gateway)]))], CompiledCluster.PodBlocks);
        return policies;

        static IEnumerable<IpAddress> AddressesOf(Func<bool, IPAddress> of) => new[] { false, true }.Select(v6 => IpAddress.From(of(v6)));
    }

    /// <summary>What policies see of a pod; null if it has ended.</summary>
    public static PodInfo? PodOf(JsonObject pod) => Pods.GetValue(pod, pod => new StrongBox<PodInfo?>(ReadPod(pod))).Value;

    private static PodInfo? ReadPod(JsonObject pod)
    {
        if (pod["status"].Text("phase") is "Succeeded" or "Failed")
            return null;
        var onHost = pod["spec"]!["hostNetwork"] is not null;
        // Alone, it has all that it names.
        var interfaces = new ApiObjects([pod]).Interfaces;
        var status = pod.Annotation("k8s.v1.cni.cncf.io/network-status") is { } text ? JsonNode.Parse(text)!.AsArray() : [];
        var labels = LabelsOf(pod).Add(PodInfo.ServiceAccountKey, pod["spec"].Text("serviceAccountName") ?? "default");
        return new PodInfo(pod.Namespace()!, pod.Name(), labels, [.. interfaces.Select(i => IpAddress.From(i.Address))], PortsOf(pod))
        {
            IsHostNetwork = onHost,
            Precedence = new AddressPrecedence(IsAttached: false, PodSight.IsLeaving(pod), default),
            Networks = status.Where(i => i!["default"] is null).ToImmutableSortedDictionary(
                i => i.Text("name")!, i => i.Items("ips").Select(ip => IpAddress.Parse(ip.GetValue<string>())).ToImmutableArray()),
        };
    }

    public static ImmutableSortedDictionary<string, string> LabelsOf(JsonObject o) =>
        (o.Labels() as JsonObject ?? []).ToImmutableSortedDictionary(label => label.Key, label => label.Value!.GetValue<string>());

    private static ImmutableArray<NamedPort> PortsOf(JsonObject pod) => [.. PodSight.ContainersOf(pod).SelectMany(c => c.Items("ports")).Select(port =>
        new NamedPort(port.Text("name")!, PortRange.Parse($"{(port.Text("protocol") ?? "TCP").ToLowerInvariant()}/{port["containerPort"]}")))];

    private static PolicyDefinition Read(JsonObject o) => Definitions.GetValue(o, ReadAnew);

    private static PolicyDefinition ReadAnew(JsonObject o) => o.Text("kind") switch
    {
        "NetworkPolicy" => PolicyReader.Read(o.Deserialize(NetworkPolicyObject.Resource.Json)!),
        "ClusterNetworkPolicy" => PolicyReader.Read(o.Deserialize(ClusterNetworkPolicyObject.Resource.Json)!),
        "MultiNetworkPolicy" => PolicyReader.Read(o.Deserialize(MultiNetworkPolicyObject.Resource.Json)!),
        "TrafficPolicy" => PolicyReader.Read(o.Deserialize(TrafficPolicyObject.Resource.Json)!),
        "ClusterTrafficPolicy" => PolicyReader.Read(o.Deserialize(ClusterTrafficPolicyObject.Resource.Json)!),
        var other => throw new ArgumentException($"{other} is no policy"),
    };
}
