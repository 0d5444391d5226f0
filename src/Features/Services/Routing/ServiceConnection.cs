using Fabric.Messages;

namespace Fabric.Services;

/// <summary>A connection to a Service, before it has an endpoint.</summary>
/// <remarks>
/// Its entry node is the node whose node port was dialled. For other addresses it is the client's node, or the node at which an external client arrives.
/// </remarks>
public readonly record struct ServiceConnection(ServiceClient Client, DialledAddress Address)
{
    /// <summary>
    /// The <c>--services</c> of the node that gets the connection first, if that ran a release without <see cref="ProxyProfile.KeepsClients"/>; else null.
    /// </summary>
    public ServiceScope? LegacyScope { get; init; }

    /// <summary>Whether the client's own node chooses the endpoint, by its own topology hints. Otherwise the entry node does.</summary>
    public bool IsTranslatedAtClient => Client switch
    {
        ServiceClient.External => false,
        ServiceClient.RemotePod => LegacyScope is null,
        _ => true,
    };

    /// <summary>Whether the client is neither the entry node nor one of its pods.</summary>
    public bool IsFromElsewhere => Client is ServiceClient.RemotePod or ServiceClient.External;

    /// <summary>Whether any endpoint's node may be the entry node: with the policy Local, only such nodes announce a LoadBalancer IP.</summary>
    public bool EntersAtEndpoint(TrafficPolicy externalPolicy) =>
        Address == DialledAddress.ExternalAddress && IsFromElsewhere && externalPolicy == TrafficPolicy.Local;

    /// <param name="isOnEntryNode">Whether the client is the entry node or runs on it.</param>
    public static ServiceClient ClientOf(bool isPod, bool isOnEntryNode) => (isPod, isOnEntryNode) switch
    {
        (true, true) => ServiceClient.LocalPod,
        (true, false) => ServiceClient.RemotePod,
        (false, true) => ServiceClient.EntryNode,
        (false, false) => ServiceClient.External,
    };
}

public enum ServiceClient
{
    /// <summary>A pod of the entry node.</summary>
    LocalPod,

    /// <summary>A pod that dials another node's node port.</summary>
    RemotePod,

    /// <summary>The entry node itself, or one of its hostNetwork pods.</summary>
    EntryNode,

    /// <summary>A client outside the cluster, or another node.</summary>
    External,
}

public enum DialledAddress
{
    ClusterIp,

    /// <summary>A LoadBalancer IP or an external IP.</summary>
    ExternalAddress,

    NodePort,
}
