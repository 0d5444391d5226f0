using Xunit.Abstractions;

namespace Fabric.EndToEnd.Incidents;

/// <summary>The Service proxy behind which an incident happens in IPv6. Behind the other one it happens in IPv4.</summary>
internal enum Ipv6Behind
{
    Fabric,
    KubeProxy,
}

/// <summary>Plays an incident twice: behind each Service proxy, and in each IP family.</summary>
[Collection(nameof(IncidentLab))]
public abstract class IncidentTestBase(IncidentLab lab, ITestOutputHelper output)
{
    /// <summary>The client's node.</summary>
    private const int WithFabricProxy = 0, WithKubeProxy = 1;

    /// <param name="isExclusive">Whether the two must run one after the other, because the incident affects a whole node.</param>
    private protected Task PlayAsync(Ipv6Behind ipv6, Func<Scene, IncidentRun, Task> play, bool isExclusive = false) => lab.TestAsync(async () =>
    {
        var first = OnAsync(WithFabricProxy, ipv6 == Ipv6Behind.Fabric, play);
        if (isExclusive)
            await first;
        await Task.WhenAll(first, OnAsync(WithKubeProxy, ipv6 == Ipv6Behind.KubeProxy, play));
    });

    private protected Task PlayInIpv6BehindKubeProxyAsync(Func<Scene, IncidentRun, Task> play) => lab.TestAsync(() => OnAsync(WithKubeProxy, isV6: true, play));

    private Task OnAsync(int node, bool isV6, Func<Scene, IncidentRun, Task> play) => Task.Run(async () =>
    {
        await using var scene = new Scene(lab, node, isV6);
        output.WriteLine($"{scene.Ns}: {(isV6 ? "IPv6" : "IPv4")}, behind {(node == WithKubeProxy ? "kube-proxy" : "Fabric's proxy")}");
        await scene.StartAsync();
        var run = new IncidentRun(scene, output);
        await play(scene, run);
        await run.IsRepairedAsync();
    });
}
