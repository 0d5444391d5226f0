using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using static Fabric.Cilium.PolicyJson;

namespace Fabric.Cilium;

/// <summary>Converts a rule's nodes. Cilium tells a pod's own node from the others, and a nodeSelector matches both.</summary>
internal sealed class NodePeers(RuleContext context)
{
    public const string Host = "host", RemoteNode = "remote-node";

    private bool IsIngress => context.Direction == Direction.Ingress;

    private string EntityList => $"{context.Direction.Peers}Entities";

    public JsonObject[] OwnNode(string field)
    {
        if (!IsIngress)
            return Egress(Peer("nodeSelector"), RemoteNode, field, "A nodeSelector can't match only the pod's own node.");
        if (context.IsDeny)
            context.Note(NoteKind.LeftOut, field, "A node can always reach its own pods, for the kubelet's probes.", "Use the node's firewall.");
        return [];
    }

    public JsonObject[] OtherNodes(JsonObject selector, string field) =>
        IsIngress ? [selector] : Egress(selector, Host, field, "A nodeSelector also matches the pod's own node.");

    /// <param name="missing">The entity with the nodes that the selector matches in addition.</param>
    private JsonObject[] Egress(JsonObject selector, string missing, string field, string reason)
    {
        if (context.Siblings.Any(rule => Names(rule, missing) && RestrictionsOf(rule).SequenceEqual(RestrictionsOf(context.Rule))))
            return [selector];
        context.Unsupported(field, reason, context.IsDeny ? "Check that the pods need no node at these ports."
            : $"If the pods may reach these ports on all nodes, allow the entities {Host} and {RemoteNode} in one rule, and convert it again.");
        return context.IsDeny ? [selector] : [];
    }

    private bool Names(JsonElement rule, string entity) => rule.ItemsAt(EntityList).Any(item => $"{item}" == entity || $"{item}" is "cluster" or "all");

    /// <summary>A rule's fields apart from its peers, such as its ports.</summary>
    private IEnumerable<string> RestrictionsOf(JsonElement rule) => rule.FieldsAt().Where(field => !context.Direction.PeerLists.Contains(field.Name))
        .Select(field => $"{field.Name} {field.Value.GetRawText()}").Order(StringComparer.Ordinal);
}
