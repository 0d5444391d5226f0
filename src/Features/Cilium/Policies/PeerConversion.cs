using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using static Fabric.Cilium.PolicyJson;

namespace Fabric.Cilium;

/// <summary>Converts a rule's peers. Each method returns null for everyone, and an empty list for no one.</summary>
internal sealed class PeerConversion(RuleContext context)
{
    private const string Reserved = "reserved";

    public static IReadOnlyList<string> Entities { get; } =
    [
        "all", "world", "world-ipv4", "world-ipv6", "cluster", "cluster-mesh", "host", "remote-node", "kube-apiserver", "ingress", "init", "health",
        "unmanaged", "none",
    ];

    /// <summary>What an unsupported peer becomes.</summary>
    private JsonObject[]? Fallback => context.IsDeny ? null : [];

    public JsonObject[]? Convert()
    {
        string[] lists = [.. context.Direction.PeerLists.Where(name => context.Rule.At(name) is not null)];
        // Unlike in a NetworkPolicy, a rule with neither peers nor ports matches nothing, and so does an empty list.
        if (lists.Length == 0)
            return PortConversion.HasPorts(context.Rule) ? null : [];
        if (lists.Any(name => context.Rule.ItemsAt(name).Count == 0))
            return [];
        var peers = lists.SelectMany(name => context.Rule.ItemsAt(name).Select((item, index) => Convert(name, item, $"{name}[{index}]"))).ToList();
        return peers.Contains(null) ? null : [.. peers.SelectMany(some => some!)];
    }

    /// <summary>Converts a selector of pods, which by default is for the policy's namespace.</summary>
    public JsonObject[]? Pods(IEnumerable<Requirement> selector, string field)
    {
        var selection = PodSelection.Of(selector, context.Input.Config);
        if (selection.NoMatch is { } noMatch)
        {
            context.Note(NoteKind.Information, field, $"{noMatch} So this peer has no effect, and is left out.");
            return [];
        }
        if (selection.Loss is { } loss)
            context.Unsupported(field, loss, "Select the pods by their labels.");
        selection = context.IsClusterwide ? selection with { Namespaces = selection.Namespaces ?? [] } : selection;
        return selection.Loss is null || context.IsDeny ? [selection.ToJson(context.Policy.Namespace)] : [];
    }

    private static JsonObject NodeSelectorOf(JsonElement selector) =>
        new() { ["nodeSelector"] = Requirement.Write(Requirement.Read(selector).Select(label => label with { Key = label.Split().Key })) };

    private JsonObject[]? Convert(string list, JsonElement item, string field) => list[context.Direction.Peers.Length..] switch
    {
        "Endpoints" => Endpoints(Requirement.Read(item), field),
        "Entities" => Entity($"{item}", field),
        "Nodes" => new NodePeers(context).OtherNodes(NodeSelectorOf(item), field),
        "CIDR" or "CIDRSet" => new ExternalPeers(context).Blocks(item, field),
        "FQDNs" => new ExternalPeers(context).Domain(item, field),
        "Services" when !context.IsDeny => Services(item, field),
        _ => Unsupported(field, $"Fabric has nothing like {list} here.", "Write the peers' addresses or labels."),
    };

    private JsonObject[]? Unsupported(string field, string reason, string remedy)
    {
        context.Unsupported(field, reason, remedy);
        return Fallback;
    }

    /// <summary>A reserved label stands for an entity. A selector that has one is not restricted to pods.</summary>
    private JsonObject[]? Endpoints(Requirement[] selector, string field) => selector switch
    {
        [var only] when only.Split() is (Reserved, var entity) && only.Matches("") && !only.Matches(null) && Entities.Contains(entity) => Entity(entity, field),
        _ when selector.Any(label => label.Split().Source == Reserved) =>
            Unsupported(field, "The selector combines or negates Cilium's reserved labels.", "List the peers: pods, nodeSelector, apiServer or outside."),
        _ => Pods(selector, field),
    };

    private JsonObject[]? Entity(string entity, string field)
    {
        if (entity == "ingress" && context.Input.IngressPods is { } controller)
            return Pods(controller, field);
        if (entity == "ingress" && !context.IsDeny)
        {
            context.Note(NoteKind.LeftOut, field, "The entity ingress is Cilium's own Ingress and Gateway proxy, which Fabric lacks.",
                "Name the controller that replaces it with --ingress-pods NAMESPACE/KEY=VALUE.");
        }
        return entity switch
        {
            "all" => null,
            "world" => [Peer("outside")],
            "world-ipv4" => [Block("outside", "0.0.0.0/0")],
            "world-ipv6" => [Block("outside", "::/0")],
            "cluster" or "cluster-mesh" => [Peer("namespaceSelector"), Peer("nodeSelector"), Peer("apiServer")],
            NodePeers.Host => new NodePeers(context).OwnNode(field),
            NodePeers.RemoteNode => new NodePeers(context).OtherNodes(Peer("nodeSelector"), field),
            "kube-apiserver" => [Peer("apiServer")],
            // The others are states or endpoints that only Cilium has.
            _ => [],
        };
    }

    /// <summary>Cilium allows a Service's endpoints, at any port unless the rule has ports.</summary>
    private JsonObject[] Services(JsonElement item, string field)
    {
        var reference = item.At("k8sService") ?? item.At("k8sServiceSelector") ?? default;
        var (ns, name, labels) = (reference.TextAt("namespace") ?? "", reference.TextAt("serviceName"), Requirement.Read(reference.At("selector")));
        if ((ns, name) is ("default" or "", "kubernetes"))
            return [Peer("apiServer")];
        var services = context.Input[SourceKinds.Service].Where(service => (ns.Length == 0 || service.Namespace == ns) && (name is not null
            ? service.Name == name
            : item.At("k8sServiceSelector") is not null && labels.All(label => label.Matches(service.Labels.GetValueOrDefault(label.Split().Key))))).ToArray();
        if (services.Length == 0 || services.Any(service => service.Namespace is null))
        {
            context.Note(NoteKind.LeftOut, field, "The input does not have this Service, or its namespace.",
                "Convert from the cluster, or select the Service's pods.");
            return [];
        }
        context.Note(NoteKind.Information, field, "The Service is replaced by its selector or its endpoints of today.", "Update the policy if they change.");
        return [.. services.SelectMany(service => EndpointsOf(service, field))];
    }

    private JsonObject[] EndpointsOf(SourceObject service, string field)
    {
        if ((service.Namespace, service.Name) == ("default", "kubernetes"))
            return [Peer("apiServer")];
        var selector = service.Spec.FieldsAt("selector").Select(label => Requirement.Equal(label.Name, $"{label.Value}")).ToArray();
        if (selector.Length > 0)
            return Pods([.. selector, Requirement.Equal(PodSelection.NamespaceKey, service.Namespace!)], field)!;
        JsonObject[] addresses =
        [
            .. from slice in context.Input[SourceKinds.EndpointSlice]
               where slice.Namespace == service.Namespace && slice.Labels.GetValueOrDefault(EndpointSliceObject.ServiceNameLabel) == service.Name
               from endpoint in slice.Json.ItemsAt("endpoints")
               from address in endpoint.ItemsAt("addresses")
               let cidr = ExternalPeers.Normalize($"{address}")
               where cidr is not null
               select Block("outside", cidr),
        ];
        if (addresses.Length == 0)
            context.Note(NoteKind.LeftOut, field, "The Service has neither a selector nor an endpoint in the input.", "Allow its endpoints' addresses.");
        return addresses;
    }
}
