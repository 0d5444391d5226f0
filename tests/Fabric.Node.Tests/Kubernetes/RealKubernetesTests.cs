using System.Collections.Concurrent;
using Fabric.Actors;
using Fabric.Agent.CniServer;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.Node.Tests.Kubernetes;

/// <summary>Events on a real API server, as kubectl then shows them.</summary>
[Trait("Tier", "release")]
public sealed class RealKubernetesTests
{
    [SkippableFact]
    public Task A_real_server_takes_events_and_kubectl_shows_them() => OnRealServerAsync(TellAsync);

    internal static async Task OnRealServerAsync(Func<LabKubernetes, IKubernetesApi, Task> test)
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing ?? "");
        using var server = LabKubernetes.Start();
        await using var client = Fabric.Kubernetes.KubernetesApi.Open(
            new KubernetesTarget(Kubeconfig: server.AdminKubeconfig), TimeProvider.System, () => 0.5);
        var escaped = new ConcurrentQueue<Exception>();
        await using (var loop = new EventLoop("kubernetes", escaped.Enqueue))
            await loop.RunAsync(() => test(server, client));
        Assert.Empty(escaped);
    }

    private static async Task TellAsync(LabKubernetes server, IKubernetesApi client)
    {
        var observed = new ObservedApi(TimeProvider.System);
        var events = new PodEvents(client, new NodeName("node-a"), new WorkQueues(TimeProvider.System), observed.Log<PodEvents>(), null);
        using var ending = new CancellationTokenSource();
        var work = events.RunAsync(ending.Token);
        events.Answered(new PodCall(true, new PodRef("default", "a-1", "uid-1"), "c1", 109, "no such address", new CorrelationId("c0ffee")));
        await UntilAsync(server, ["get", "events", "-n", "default"],
            "no such address; kubectl fabric --node node-a events --correlation c0ffee shows the details (node node-a)");
        // Another agent: what it counts is a patch of the object that is there.
        var later = new PodEvents(client, new NodeName("node-a"), new WorkQueues(TimeProvider.System), observed.Log<PodEvents>(), null);
        var laterWork = later.RunAsync(ending.Token);
        later.Answered(new PodCall(true, new PodRef("default", "a-1", "uid-1"), "c2", 109, "still none", new CorrelationId("c0ffef")));
        await UntilAsync(server, ["get", "events", "-n", "default", "-o", "jsonpath={.items[*].count} {.items[*].message}"], "2 still none");
        ending.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => work);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => laterWork);
    }

    internal static async Task UntilAsync(LabKubernetes server, string[] arguments, string expected)
    {
        var shown = "";
        try
        {
            await LabWait.UntilAsync(async () =>
            {
                shown = await Task.Run(() => server.Kubectl(arguments));
                return shown.Contains(expected, StringComparison.Ordinal);
            }, expected);
        }
        catch (LabException)
        {
            Assert.Contains(expected, shown);
        }
    }
}
