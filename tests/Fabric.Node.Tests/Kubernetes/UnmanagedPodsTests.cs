using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Node.Tests.Kubernetes;

/// <summary>Pods that are older than the agent's installation are named until they are gone.</summary>
public sealed class UnmanagedPodsTests
{
    private readonly List<string> _warnings = [];
    private IEnumerable<PodSummary>? _pods;

    [Fact]
    public void A_running_pod_without_an_attachment_is_named_until_it_is_deleted()
    {
        var left = new UnmanagedPods(() => _pods, new ListLogger<UnmanagedPods>(_warnings));
        PodRef[] attached = [new("default", "web", "uid-web"), new("default", "db", "uid-of-an-earlier-db")];
        Assert.Empty(left.FindNames(attached));
        _pods = [Pod("web"), Pod("db"), Pod("proxy", hostNetwork: true), Pod("job", phase: "Succeeded"), Pod("new", ip: null), Pod("ending", isEnding: true)];
        Assert.Equal("default/db", Assert.Single(left.FindNames(attached)));
        Assert.Contains("default/db; recreate them", Assert.Single(_warnings), StringComparison.Ordinal);
        // The API server still shows it for a moment after it was detached.
        Assert.Equal("default/db", Assert.Single(left.FindNames([])));
        _pods = [Pod("web"), Pod("db", isEnding: true)];
        Assert.Empty(left.FindNames([]));
    }

    private static PodSummary Pod(string name, bool hostNetwork = false, string phase = "Running", string? ip = "10.244.0.9", bool isEnding = false) =>
        PodSummary.Of(new PodObject(new ObjectMeta(name, "default", $"uid-{name}", DeletionTimestamp: isEnding ? DateTimeOffset.UnixEpoch : null),
            new PodSpec("node-a", hostNetwork), new PodStatus(phase, ip)));
}
