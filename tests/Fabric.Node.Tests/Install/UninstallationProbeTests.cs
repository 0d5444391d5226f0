using System.Net;
using Fabric.Lab;
using Fabric.Node.Install;

namespace Fabric.Node.Tests;

/// <summary>What Kubernetes' readiness probe hears while a machine is cleaned: a DaemonSet is rolled out when it succeeds everywhere.</summary>
public sealed class UninstallationProbeTests
{
    [Fact]
    public async Task The_probe_succeeds_only_after_cleanup_is_complete()
    {
        using var port = new ReservedPort();
        var address = port.EndPoint;
        await using var probe = new UninstallationProbe(address);
        await probe.PublishAsync(isClean: false, default);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await GetAsync(address, "/uninstalled"));
        await probe.PublishAsync(isClean: true, default);
        Assert.Equal(HttpStatusCode.OK, await GetAsync(address, "/uninstalled"));
        // The path that an agent answers, whose place this takes.
        Assert.Equal(HttpStatusCode.NotFound, await GetAsync(address, "/readyz"));
    }

    [Fact]
    public async Task An_agent_that_has_not_ended_yet_keeps_the_address_and_is_waited_for()
    {
        using var port = new ReservedPort();
        var address = port.EndPoint;
        await using var probe = new UninstallationProbe(address);
        using (port.Occupy())
        {
            var failure = await Assert.ThrowsAsync<IOException>(() => probe.PublishAsync(isClean: false, default));
            Assert.StartsWith($"--health-address {address}: ", failure.Message, StringComparison.Ordinal);
        }
        await probe.PublishAsync(isClean: true, default);
        Assert.Equal(HttpStatusCode.OK, await GetAsync(address, "/uninstalled"));
    }

    private static async Task<HttpStatusCode> GetAsync(IPEndPoint address, string path)
    {
        using var client = new HttpClient();
        using var answer = await client.GetAsync(new Uri($"http://{address}{path}"));
        return answer.StatusCode;
    }
}
