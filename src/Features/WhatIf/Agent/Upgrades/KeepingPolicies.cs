using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>Writes the policy that keeps a connection. It isolates no pod, so the last release cuts nothing because of it.</summary>
internal sealed class KeepingPolicies(Scenario scenario)
{
    public const string ApiServerField = "apiServer", NodeField = "nodeSelector";

    /// <summary>Beyond this many external addresses, a rule allows all of them.</summary>
    private const int MaxAddresses = 1000;

    private const int MaxWorkloadLength = 200;

    private readonly HashSet<(IpAddress, int?)> _apiServers =
    [
        .. from entry in scenario.Now.Services.GetValueOrDefault(ObjectSet.ApiService)?.Slices ?? []
           from address in ApiServerService.AddressesOf(entry.Slice)
           from port in entry.Slice.Ports ?? []
           select (address, port.Port),
    ];

    /// <summary>The field of a TrafficPolicy that names a peer whatever its address is; null for pods and other addresses.</summary>
    public string? HostFieldOf(RealConnection connection, PolicyDirection direction)
    {
        var peer = connection.PeerOf(direction);
        if (direction == PolicyDirection.Egress && connection.Flow.Protocol == PortRange.Tcp && _apiServers.Contains((peer.Address, connection.Port)))
            return ApiServerField;
        return peer.PolicyPod is null && scenario.Nodes.OwnerOf(peer.Address) is not null ? NodeField : null;
    }

    /// <param name="connections">They differ only in addresses and nodes.</param>
    /// <returns>The policy, or else a remedy in words.</returns>
    public (JsonElement? Policy, string? Remedy) For(IReadOnlyList<RealConnection> connections, PolicyVerdict denial)
    {
        var (subject, peer) = (connections[0].SubjectOf(denial.Direction).Pod!, connections[0].PeerOf(denial.Direction).PolicyPod);
        if (denial is { Outcome: PolicyOutcome.Denied, Rule.Tier: not PolicyTier.Baseline })
            return (null, PolicyRemedy.ForDenyRule(denial, peer?.Info) ?? denial.Remedy);
        if (denial.Pod.Network is not null || denial.Connection is { Port: 0, IsIcmp: false })
            return (null, PolicyRemedy.ForPeer(denial, peer?.Info));
        if (new[] { subject, peer }.FirstOrDefault(pod => pod is not null && Workloads.SelectorOf(pod.Labels) is null) is { } unlabelled)
            return (null, $"give the pods of {unlabelled.Workload} a label that a rule can select them by, and check again");
        var port = new JsonObject
        {
            ["protocol"] = PolicyRemedy.ProtocolName(denial.Connection.Protocol),
            [denial.Connection.IsIcmp ? "type" : "port"] = (int)denial.Connection.PortOrType,
        };
        var rule = new JsonObject
        {
            [denial.Direction == PolicyDirection.Egress ? "to" : "from"] = new JsonArray([.. PeersOf(connections, denial.Direction)]),
            ["ports"] = new JsonArray(port),
        };
        return (ManifestOf(subject, denial.Direction, rule), null);
    }

    private static JsonObject Select(Pod pod, bool withNamespace)
    {
        var selector = new JsonObject { ["podSelector"] = MatchLabels(Workloads.SelectorOf(pod.Labels)) };
        if (withNamespace)
            selector["namespaceSelector"] = MatchLabels($"kubernetes.io/metadata.name={pod.Namespace}");
        return selector;

        static JsonObject MatchLabels(string? labels) => new()
        {
            ["matchLabels"] = new JsonObject(Workloads.ParseSelector(labels).Select(label => KeyValuePair.Create(label.Key, (JsonNode?)label.Value))),
        };
    }

    private IEnumerable<JsonObject> PeersOf(IReadOnlyList<RealConnection> connections, PolicyDirection direction)
    {
        if (connections[0].PeerOf(direction).PolicyPod is { } pod)
            return [Select(pod, withNamespace: true)];
        if (HostFieldOf(connections[0], direction) is { } field)
            return [new JsonObject { [field] = new JsonObject() }];
        var byName = connections.ToLookup(connection => NamesOf(connection).Any());
        var addresses = byName[false].Select(connection => connection.PeerOf(direction).Address).Distinct().Order().ToArray();
        // A node sums up the addresses beyond its limit under the unspecified address.
        if (addresses.Length > MaxAddresses || addresses.Any(address => address.Bits == 0))
            return [new JsonObject { ["outside"] = new JsonObject() }];
        return
        [
            .. byName[true].SelectMany(NamesOf).Distinct().Order(StringComparer.Ordinal).Select(name => new JsonObject { ["domain"] = name }),
            .. addresses.Select(address => new JsonObject { ["ipBlock"] = new JsonObject { ["cidr"] = $"{new Cidr(address, address.Width)}" } }),
        ];

        static IEnumerable<string> NamesOf(RealConnection connection) =>
            connection is { LeavesCluster: true, Flow.Service: null } ? connection.Flow.Target.QueriedNames.Where(DomainPattern.IsName) : [];
    }

    private JsonElement ManifestOf(Pod subject, PolicyDirection direction, JsonObject rule)
    {
        // A namespace in audit mode would put a TrafficPolicy into that mode too.
        var isClusterWide = IsAudited(subject.Namespace);
        var spec = Select(subject, withNamespace: isClusterWide);
        (spec["isolate"], spec[EnumNames.Of(direction)]) = (new JsonArray(), new JsonArray(rule));
        // The same rule gets the same name in every run, and another rule never replaces it.
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(spec.ToJsonString())), 0, 4);
        var workload = subject.Workload[(subject.Namespace.Length + 1)..];
        var metadata = new JsonObject { ["name"] = $"keep-{workload[..Math.Min(workload.Length, MaxWorkloadLength)].TrimEnd('-', '.')}-{hash}" };
        if (!isClusterWide)
            metadata["namespace"] = subject.Namespace;
        var manifest = new JsonObject
        {
            ["apiVersion"] = TrafficPolicyObject.Resource.ApiVersion, ["kind"] = isClusterWide ? "ClusterTrafficPolicy" : "TrafficPolicy",
            ["metadata"] = metadata, ["spec"] = spec,
        };
        return JsonElement.Parse(manifest.ToJsonString());
    }

    private bool IsAudited(string ns) => scenario.Live.Objects.TryGetValue(new ObjectId(EvaluatedKind.Namespace, null, ns), out var json)
        && PolicyReader.IsAudited(json.Deserialize(NamespaceObject.Resource.Json)!.Metadata).IsAudited;
}
