using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Changes a cluster by one object at a time.</summary>
internal sealed class RandomChanges(Random random)
{
    private readonly RandomObjects _objects = new(random);
    private readonly RandomPolicies _policies = new(random);

    /// <summary>The next change: an object that comes or is another now, or one that is gone.</summary>
    public (JsonObject? Set, JsonObject? Removed) Next(ApiObjects cluster)
    {
        var pods = cluster.Of("Pod").ToArray();
        var policies = cluster.All.Where(o => o.Text("kind")!.EndsWith("Policy", StringComparison.Ordinal)).ToArray();
        return random.Next(100) switch
        {
            < 20 when pods.Length > 0 => (_objects.Relabelled(random.One(pods)), null),
            < 30 when pods.Length > 0 => (_objects.Moved(cluster, random.One(pods)), null),
            < 38 when pods.Length > 0 => (null, random.One(pods)),
            < 50 when pods.Length < 15 => NewPod(cluster),
            < 60 => (_objects.Relabelled(random.One([.. cluster.Of("Namespace")])), null),
            < 65 => (_objects.Relabelled(random.One([.. cluster.Of("Node")])), null),
            < 70 => ApiServerChange(cluster),
            < 78 when policies.Length > 0 => (null, random.One(policies)),
            // A number that is in use already means another content, if the draw gives the same kind.
            _ => (_policies.Any(random.Next(10)), null),
        };
    }

    private (JsonObject? Set, JsonObject? Removed) ApiServerChange(ApiObjects cluster)
    {
        var slice = RandomApiServers.Slice(random);
        return random.In(30) && cluster.All.FirstOrDefault(o => o.Key() == slice.Key()) is { } old ? (null, old) : (slice, null);
    }

    /// <summary>A new pod, or the end of the one that has its name: a StatefulSet's next pod has the same.</summary>
    private (JsonObject? Set, JsonObject? Removed) NewPod(ApiObjects cluster)
    {
        var pod = _objects.Pod(cluster, random.One(RandomObjects.Namespaces), $"pod-{random.Next(8)}");
        return cluster.All.FirstOrDefault(o => o.Key() == pod.Key()) is { } old ? (null, old) : (pod, null);
    }
}
