using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Fabric.EndToEnd.Model;
using Fabric.Kubernetes;
using Fabric.Lab;
using Xunit.Abstractions;

namespace Fabric.EndToEnd.Incidents;

/// <summary><c>fabric why --probe</c>, and the Events of a failing workload, in both IP families.</summary>
[Trait("Tier", "all")]
[Collection(nameof(IncidentLab))]
[Trait("Feature", "diagnosis")]
public sealed class ProbeTests(IncidentLab lab, ITestOutputHelper output)
{
    private const int TlsPort = 8443;

    [SkippableFact]
    public Task A_probe_tests_an_untried_connection_obeys_the_policies_and_is_journalled() => InBothFamiliesAsync(async scene =>
    {
        await DomainLab.UntilAsync(() => Scene.ReachesAsync(scene["bystander"].Namespace, scene.ClusterIp, Scene.Port), "the Service works");

        var allowed = await ProbeAsync(scene, "svc/db");
        var report = allowed["probes"]![0]!["report"]!;
        Assert.Equal(["answered", "answered"], report["connections"]!.AsArray().Select(probe => $"{probe!["outcome"]}"));
        Assert.Equal($"{report["mtu"]!["interfaceBytes"]}", $"{report["mtu"]!["largestBytes"]}");
        Assert.Equal("allowed", $"{allowed["status"]}");

        scene.Filter(scene["db-0"].Namespace, "input", $"tcp dport {Scene.TargetPort} drop");
        Assert.Equal("firewallRule", $"{(await ProbeAsync(scene, "svc/db"))["incidents"]![0]!["explanation"]}");
        scene.Filter(scene["db-0"].Namespace, "input", null);

        scene.PutPolicy("lock", "db");
        await DomainLab.UntilAsync(async () => !await Scene.ReachesAsync(scene["bystander"].Namespace, scene.ClusterIp, Scene.Port), "the policy holds");
        var denied = await ProbeAsync(scene, "svc/db");
        Assert.All(denied["probes"]![0]!["report"]!["connections"]!.AsArray(), probe => Assert.Equal("unanswered", $"{probe!["outcome"]}"));
        Assert.Equal("policy", $"{denied["incidents"]![0]!["cause"]}");

        var journal = await FabricTool.RunAsync(scene.Near, "events", "--kind", "evidence", "--limit", "500");
        Assert.Contains($"port {Scene.Port}, from {scene.Ns}/{Scene.FirstClient}", journal.Stdout, StringComparison.Ordinal);
        // The first probe's successes would otherwise count as the client's own.
        Assert.Null(denied["incidents"]![0]!["lastSuccess"]);
    });

    [SkippableFact]
    public Task A_probe_finds_an_expired_certificate_and_sends_no_request() => InBothFamiliesAsync(async scene =>
    {
        using var key = ECDsa.Create();
        using var certificate = new CertificateRequest("CN=db", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(50));
        var address = new IPEndPoint(scene.AddressOf("db-0"), TlsPort);
        using var listener = LabDns.Open(scene["db-0"].Namespace, address.Address, SocketType.Stream);
        listener.Bind(address);
        listener.Listen();
        var requestBytes = 0;
        var serving = ServeAsync();

        var answer = await ProbeAsync(scene, $"https://{address}");
        listener.Dispose();
        await serving;

        Assert.Contains("expired on 2020-01-01", $"{answer["summary"]}", StringComparison.Ordinal);
        Assert.Equal(0, requestBytes);

        async Task ServeAsync()
        {
            while (true)
            {
                try
                {
                    await using var tls = new SslStream(new NetworkStream(await listener.AcceptAsync(), ownsSocket: true));
                    await tls.AuthenticateAsServerAsync(certificate);
                    requestBytes += await tls.ReadAsync(new byte[1]);
                }
                catch (Exception e) when (e is IOException or AuthenticationException)
                {
                    // Most of a probe's connections end before the handshake.
                }
                catch (Exception e) when (e is SocketException or ObjectDisposedException)
                {
                    return;
                }
            }
        }
    });

    [SkippableFact]
    public Task A_workload_gets_an_Event_when_its_connections_fail_and_one_when_they_work_again() => InBothFamiliesAsync(async scene =>
    {
        await DomainLab.UntilAsync(scene.TryAsync, "the application works");
        await using var client = new BackgroundLoop(TimeSpan.FromSeconds(0.5), scene.TryAsync);
        scene.PutEndpoints(isReady: false);
        var warning = await AwaitEventAsync(scene, "ConnectionsFailing");
        Assert.Contains($"Service {scene.Ns}/db has no ready endpoint", warning.Message, StringComparison.Ordinal);
        Assert.Contains("fabric_workloads_failing{cause=\"noEndpoint\"", DomainLab.Metrics(scene.Near), StringComparison.Ordinal);

        scene.PutEndpoints();
        Assert.Equal("Normal", (await AwaitEventAsync(scene, "ConnectionsRestored")).Type);
        Assert.Equal(1, (await AwaitEventAsync(scene, "ConnectionsFailing")).Count);
    });

    private async Task<EventObject> AwaitEventAsync(Scene scene, string reason)
    {
        var (began, found) = (DateTimeOffset.UtcNow, (EventObject?)null);
        await LabWait.UntilAsync(async () => (found = await lab.Api.ListAllAsync(EventObject.Resource, new ObjectQuery(scene.Ns), 100, default)
            .SingleOrDefaultAsync(e => e.Reason == reason)) is not null, $"{scene.Ns} has the Event {reason}", TimeSpan.FromMinutes(3));
        output.WriteLine($"after {(DateTimeOffset.UtcNow - began).TotalSeconds:0} s: {found!.InvolvedObject.Kind} {found.InvolvedObject.Name}: "
            + $"{found.Message}");
        return found;
    }

    private async Task<JsonNode> ProbeAsync(Scene scene, string target)
    {
        var run = await FabricTool.RunAsync(scene.Near, "why", "deploy/web", target, "-n", scene.Ns, "--probe", "-o", "json");
        output.WriteLine(run.Stdout + run.Stderr);
        return run.Json["diagnosis"]!;
    }

    private Task InBothFamiliesAsync(Func<Scene, Task> play) => lab.TestAsync(() => Task.WhenAll(ModelLab.Families.Select(isV6 => Task.Run(async () =>
    {
        await using var scene = new Scene(lab, near: isV6 ? 1 : 0, isV6);
        await scene.StartAsync();
        await play(scene);
    }))));
}
