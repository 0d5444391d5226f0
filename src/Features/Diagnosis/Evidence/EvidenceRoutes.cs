using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Fabric.Diagnosis;

/// <summary>An admin route that returns one kind of a node's evidence. The agent and offline readers share its implementation.</summary>
/// <param name="ReadAsync">Takes the path of the node's journal, and also reads the files beside it.</param>
public sealed record EvidenceRoute<T>(string Path, JsonTypeInfo<T> Json, Func<string, EvidenceQuery, CancellationToken, Task<T>> ReadAsync);

/// <summary>The admin routes from which <c>fabric why</c> reads a node's recorded pods, connection attempts, faults and Services.</summary>
public static class EvidenceRoutes
{
    /// <summary>The pods of a namespace as the Kubernetes API has them now, also those of nodes that don't answer.</summary>
    public const string CurrentPodsPath = "/v1/evidence/current-pods";

    /// <summary>A <see cref="SelectedPods"/> for a namespace and a selector.</summary>
    public const string SelectedPodsPath = "/v1/evidence/selected-pods";

    /// <summary>A <see cref="NetworkView"/> of the pod or node that has an address.</summary>
    public const string NetworkPath = "/v1/evidence/network";

    public static EvidenceRoute<PodList> Pods => new("/v1/evidence/pods", EvidenceResultJson.Default.PodList, NodeEvidenceReader.ReadPodsAsync);

    public static EvidenceRoute<NodeEvidence> Node => new("/v1/evidence/node", EvidenceResultJson.Default.NodeEvidence, NodeEvidenceReader.ReadAsync);

    public static EvidenceRoute<AddressList> Addresses =>
        new("/v1/evidence/addresses", EvidenceResultJson.Default.AddressList, NodeEvidenceReader.ReadAddressesAsync);

    public static EvidenceRoute<PrefixList> Prefixes =>
        new("/v1/evidence/prefixes", EvidenceResultJson.Default.PrefixList, NodeEvidenceReader.ReadPrefixesAsync);

    public static EvidenceRoute<ServiceTimeline> Service =>
        new("/v1/evidence/service", EvidenceResultJson.Default.ServiceTimeline, ServiceTimelineReader.ReadAsync);

    public static EvidenceRoute<NodeAttempts> Attempts =>
        new("/v1/evidence/attempts", EvidenceResultJson.Default.NodeAttempts, NodeEvidenceReader.ReadAttemptsAsync);

    public static EvidenceRoute<ContactList> Contacts =>
        new("/v1/evidence/contacts", EvidenceResultJson.Default.ContactList, NodeEvidenceReader.ReadContactsAsync);

    public static EvidenceRoute<ResolvedName> Name => new("/v1/evidence/name", EvidenceResultJson.Default.ResolvedName, NodeEvidenceReader.ReadNameAsync);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(PodList))]
[JsonSerializable(typeof(AddressList))]
[JsonSerializable(typeof(PrefixList))]
[JsonSerializable(typeof(NodeEvidence))]
[JsonSerializable(typeof(ServiceTimeline))]
[JsonSerializable(typeof(NodeAttempts))]
[JsonSerializable(typeof(ContactList))]
[JsonSerializable(typeof(ResolvedName))]
[JsonSerializable(typeof(SelectedPods))]
[JsonSerializable(typeof(NetworkView))]
[JsonSerializable(typeof(ProbeRequest))]
[JsonSerializable(typeof(ProbeReport))]
public sealed partial class EvidenceResultJson : JsonSerializerContext;
