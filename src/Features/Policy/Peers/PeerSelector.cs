using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>
/// Selects the peers of a rule. Its text is canonical and names the set in the journal. <see cref="Parse"/> reads the text back, so that the members can be
/// requested from another agent.
/// </summary>
/// <remarks>
/// <c>pods app=web in namespace shop</c>, <c>pods in namespaces team=a,env in (x,y)</c>, <c>port http/tcp of pods</c>, <c>nodes zone=a</c>. The suffix
/// <c>at 10.0.0.0/8 except 10.1.0.0/16</c> keeps only addresses in a block, and <c>on shop/lan</c> selects the pods' addresses on that network attachment.
/// There may be several ports and attachments, separated by commas.
/// <c>API server</c> selects the API server's endpoints. It and <c>nodes</c> have the prefix <c>from</c> as the peers of an ingress rule.
/// </remarks>
public sealed class PeerSelector : IEquatable<PeerSelector>, IComparable<PeerSelector>
{
    internal const string SourcePrefix = "from ";

    private readonly string _text;

    private PeerSelector(PodScope? pods, LabelSelector? nodes, ImmutableArray<PortName> ports, IpBlock? block, ImmutableArray<string> attachments)
    {
        (Scope, NodeLabels, Ports, Block, Attachments) = (pods, nodes, ports, block, attachments);
        _text = string.Concat(
            ports.IsEmpty ? "" : $"port {string.Join(',', ports)} of ",
            pods?.ToString() ?? (nodes!.IsAll ? "nodes" : $"nodes {nodes}"),
            block is null ? "" : $" at {block}",
            attachments.IsEmpty ? "" : $" on {string.Join(',', attachments)}");
    }

    private PeerSelector(string text) => (_text, Ports, Attachments) = (text, [], []);

    /// <summary>The addresses of the endpoints of the Service default/kubernetes.</summary>
    public static PeerSelector ApiServer { get; } = new("API server") { IsApiServer = true };

    /// <summary>Null: it selects nodes or the API server.</summary>
    public PodScope? Scope { get; }

    /// <summary>Null: it selects pods or the API server.</summary>
    public LabelSelector? NodeLabels { get; private init; }

    public bool IsApiServer { get; private init; }

    /// <summary>Whether it selects nodes or the API server as clients. A node's packets don't come from all addresses at which pods reach it.</summary>
    public bool IsSource { get; private init; }

    /// <summary>Whether its members may be nodes, which have further addresses on the pod network.</summary>
    public bool SelectsHosts => NodeLabels is not null || IsApiServer;

    /// <summary>Empty if the rule specifies the ports. Otherwise each peer has the pod's port of that name, and pods without one are excluded.</summary>
    public ImmutableArray<PortName> Ports { get; }

    /// <summary>Null if addresses are not restricted to a block.</summary>
    public IpBlock? Block { get; }

    /// <summary>The network attachments, <c>namespace/name</c>, on which the pods' addresses count; empty: the default network.</summary>
    public ImmutableArray<string> Attachments { get; }

    public static PeerSelector Pods(PodScope scope) => new(scope, null, [], null, []);

    public static PeerSelector Nodes(LabelSelector labels) => new(null, labels, [], null, []);

    /// <exception cref="FormatException">The text is not a valid selector.</exception>
    public static PeerSelector Parse(string text) => PeerSelectorText.Parse(text);

    /// <summary>Whether a set's name is the text of a selector of pods.</summary>
    public static bool NamesPods(string set) => PeerSelectorText.NamesPods(set);

    /// <exception cref="InvalidOperationException">It selects nodes, whose ports have no names.</exception>
    public PeerSelector WithPorts(IEnumerable<PortName> ports) =>
        new(RequirePods(), null, [.. ports.Distinct().OrderBy(p => p.ToString(), StringComparer.Ordinal)], Block, Attachments);

    /// <exception cref="InvalidOperationException">It selects nodes.</exception>
    public PeerSelector WithBlock(IpBlock block) => new(RequirePods(), null, Ports, block, Attachments);

    /// <exception cref="InvalidOperationException">It selects nodes.</exception>
    public PeerSelector WithAttachments(IEnumerable<string> attachments) =>
        new(RequirePods(), null, Ports, Block, [.. attachments.Distinct().Order(StringComparer.Ordinal)]);

    /// <summary>The same nodes or API server, as the peers of an ingress rule.</summary>
    public PeerSelector AsSource() => new($"{SourcePrefix}{_text}") { NodeLabels = NodeLabels, IsApiServer = IsApiServer, IsSource = true };

    /// <summary>The members that a pod in <see cref="Scope"/> contributes.</summary>
    public IEnumerable<PolicyPeer> PeersOf(PodInfo pod)
    {
        if (pod.IsHostNetwork)
            yield break;
        foreach (var address in AddressesOf(pod))
        {
            if (Block is not null && !Block.Contains(address))
                continue;
            var host = new Cidr(address, address.Width);
            if (Ports.IsEmpty)
            {
                yield return new PolicyPeer(host);
                continue;
            }
            foreach (var port in pod.Ports)
            {
                if (Ports.Any(name => name.Matches(port)))
                    yield return new PolicyPeer(host, port.Port);
            }
        }
    }

    /// <summary>The pod's addresses on the networks that the selector is about.</summary>
    public IEnumerable<IpAddress> AddressesOf(PodInfo pod) =>
        Attachments.IsEmpty ? pod.Addresses : Attachments.SelectMany(attachment => pod.Networks.GetValueOrDefault(attachment, []));

    public int CompareTo(PeerSelector? other) => string.CompareOrdinal(_text, other?._text);

    public bool Equals(PeerSelector? other) => other is not null && _text == other._text;

    public override bool Equals(object? obj) => Equals(obj as PeerSelector);

    public override int GetHashCode() => _text.GetHashCode(StringComparison.Ordinal);

    public override string ToString() => _text;

    public static bool operator ==(PeerSelector? left, PeerSelector? right) => Equals(left, right);

    public static bool operator !=(PeerSelector? left, PeerSelector? right) => !Equals(left, right);

    public static bool operator <(PeerSelector? left, PeerSelector? right) => Comparer<PeerSelector>.Default.Compare(left, right) < 0;

    public static bool operator >(PeerSelector? left, PeerSelector? right) => Comparer<PeerSelector>.Default.Compare(left, right) > 0;

    public static bool operator <=(PeerSelector? left, PeerSelector? right) => Comparer<PeerSelector>.Default.Compare(left, right) <= 0;

    public static bool operator >=(PeerSelector? left, PeerSelector? right) => Comparer<PeerSelector>.Default.Compare(left, right) >= 0;

    private PodScope RequirePods() => Scope ?? throw new InvalidOperationException($"'{_text}' selects no pods");
}
