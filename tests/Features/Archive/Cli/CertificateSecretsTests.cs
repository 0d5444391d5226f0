using System.Collections.Immutable;
using Fabric.HistoryServer;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Lab;
using Microsoft.Extensions.Logging.Abstractions;
using static Fabric.HistoryServer.CertificateSecrets;

namespace Fabric.Cli.Tests;

/// <summary>The certificates that the server generates. The tests mount the Secrets as a kubelet would, and upload with them.</summary>
[Trait("Feature", "archive")]
public sealed class CertificateSecretsTests : IAsyncLifetime
{
    private const string Namespace = KubernetesTarget.DefaultNamespace;

    private readonly SimulatedKubernetesApi _api = new(ApiState.Start(TimeProvider.System));
    private RunningServer _server = null!;

    private (string Name, string Folder)[] Mounts => [(ServerSecret, _server.Certificates.Server), (AgentSecret, _server.Certificates.Agent)];

    public async Task InitializeAsync()
    {
        _server = await RunningServer.StartAsync();
        await _api.CreateAsync(NamespaceObject.Resource, new NamespaceObject(new ObjectMeta(Namespace)), default);
    }

    public async Task DisposeAsync() => await _server.DisposeAsync();

    [Fact]
    public async Task Empty_Secrets_are_filled_once_and_renewed_before_they_expire()
    {
        await CreateSecretsAsync(_ => []);
        var first = await ReconcileAndUploadAsync();

        _server.Now += TimeSpan.FromDays(3600);
        Assert.Equal(first, await ReconcileAndUploadAsync());
        _server.Now += TimeSpan.FromDays(40);
        Assert.NotEqual(first, await ReconcileAndUploadAsync());
        _server.Now += TimeSpan.FromDays(40);
        await ReconcileAndUploadAsync();
    }

    [Fact]
    public async Task The_Secrets_of_an_earlier_chart_stay_until_one_is_emptied()
    {
        LabHistoryCertificates.Create(_server.Folder, _server.Now.AddYears(9), _server.Now.AddYears(9));
        await CreateSecretsAsync(Directory.GetFiles);
        var before = await File.ReadAllTextAsync(Path.Combine(_server.Certificates.Agent, "tls.crt"));
        Assert.Equal(before, await ReconcileAndUploadAsync());

        await _api.PatchAsync(SecretObject.Resource, Namespace, AgentSecret, new ApiPatch.Merge("""{"data": null}"""u8.ToArray()), null, default);
        Assert.NotEqual(before, await ReconcileAndUploadAsync());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_replica_that_is_overtaken_or_killed_after_any_request_leaves_a_matching_pair(int requests)
    {
        await CreateSecretsAsync(_ => []);
        foreach (var isKilled in (bool[])[true, false])
        {
            var (other, count) = (new SimulatedKubernetesApi(_api.State), 0);
            other.After = (_, _) => ++count != requests ? Task.CompletedTask : isKilled ? throw new OperationCanceledException() : ReconcileAsync(_api);
            Assert.Equal(isKilled, await Record.ExceptionAsync(() => ReconcileAsync(other)) is not null);

            await ReconcileAndUploadAsync();
            _server.Now += TimeSpan.FromDays(3640);
        }
    }

    private async Task CreateSecretsAsync(Func<string, string[]> filesOf)
    {
        foreach (var (name, folder) in Mounts)
        {
            var data = filesOf(folder).ToImmutableSortedDictionary(path => Path.GetFileName(path), File.ReadAllBytes);
            await _api.CreateAsync(SecretObject.Resource, new SecretObject(new ObjectMeta(name, Namespace), data), default);
        }
    }

    private Task ReconcileAsync(IKubernetesApi api) => new CertificateSecrets(api, _server, NullLogger<CertificateSecrets>.Instance).ReconcileAsync(default);

    /// <returns>The agents' certificate.</returns>
    private async Task<string> ReconcileAndUploadAsync()
    {
        await ReconcileAsync(_api);
        foreach (var (name, folder) in Mounts)
        {
            foreach (var (file, content) in (await _api.GetAsync(SecretObject.Resource, Namespace, name, default)).Data!)
                await File.WriteAllBytesAsync(Path.Combine(folder, file), content);
        }
        await _server.UploadAsync(RunningServer.SegmentAt(_server.Now));
        return await File.ReadAllTextAsync(Path.Combine(_server.Certificates.Agent, "tls.crt"));
    }
}
