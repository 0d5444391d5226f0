using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Makes a failing case small: drops whatever it fails without.</summary>
internal static class Shrinking
{
    // Each of them may lose items, and the object remains one that the API server accepts.
    private static readonly string[] Lists = ["ingress", "egress", "from", "to", "ports", "protocols", "networks", "except", "matchExpressions", "values", "podIPs", "initContainers", "endpoints"];
    private static readonly string[] Maps = ["labels", "matchLabels", "annotations"];

    /// <param name="fails">Whether the case still fails with these objects. It is not asked about objects that miss a namespace of another.</param>
    public static ApiObjects Shrink(ApiObjects cluster, Func<ApiObjects, bool> fails)
    {
        for (var shrunk = true; shrunk;)
        {
            shrunk = false;
            foreach (var key in cluster.All.Select(o => o.Key()).ToArray())
            {
                var whole = cluster.All.Single(o => o.Key() == key);
                if (!IsNeeded(whole, cluster) && cluster.Without(whole) is var without && fails(without))
                {
                    (cluster, shrunk) = (without, true);
                    continue;
                }
                while (Smaller(cluster.All.Single(o => o.Key() == key)).Select(cluster.With).FirstOrDefault(fails) is { } smaller)
                    (cluster, shrunk) = (smaller, true);
            }
        }
        return cluster;
    }

    private static bool IsNeeded(JsonObject candidate, ApiObjects cluster) =>
        candidate.Text("kind") == "Namespace" && cluster.All.Any(o => o.Namespace() == candidate.Name());

    /// <summary>The object without one of its parts, for each part that it can do without.</summary>
    private static IEnumerable<JsonObject> Smaller(JsonObject whole)
    {
        for (var part = 0; ; part++)
        {
            var copy = (JsonObject)whole.DeepClone();
            if (Parts(copy).ElementAtOrDefault(part) is not { } drop)
                yield break;
            drop();
            yield return copy;
        }
    }

    private static IEnumerable<Action> Parts(JsonNode? node) => node switch
    {
        JsonObject fields => fields.ToArray().SelectMany(field => field.Value switch
        {
            // A list that must not be empty keeps its last item.
            JsonArray list when Lists.Contains(field.Key) && (list.Count > 1 || IsOptional(list, field.Key)) =>
                Enumerable.Range(0, list.Count).Select(i => (Action)(() => list.RemoveAt(i))).Concat(Parts(list)),
            JsonObject map when Maps.Contains(field.Key) => map.ToArray().Select(label => (Action)(() => map.Remove(label.Key))),
            _ => Parts(field.Value),
        }),
        JsonArray list => list.SelectMany(Parts),
        _ => [],
    };

    private static bool IsOptional(JsonArray list, string field) => field is not ("networks" or "values" or "protocols")
        && !(field is "from" or "to" && list.Root.Text("kind") == "ClusterNetworkPolicy");
}
