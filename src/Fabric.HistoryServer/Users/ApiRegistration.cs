using System.Net.Security;
using System.Text;
using Fabric.Actors;
using Fabric.Archive;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Fabric.HistoryServer;

/// <summary>Keeps the server's APIService registered while something would remove it after the server's death, and reloads the front proxy settings.</summary>
/// <remarks>
/// Kubernetes deletes no namespace while an APIService is unavailable. The agents' leader deletes it then, which is why the Helm chart can't manage it. The
/// server withdraws it when the agents are gone or about to go. If both die at once, its lease expires (docs/decisions/0045-access-for-teams.md).
/// </remarks>
internal sealed partial class ApiRegistration(IKubernetesApi api, ArchiveTls tls, AgentPresence agents, ApiServiceLease lease, ServerMetrics metrics,
    TimeProvider time, ILogger<ApiRegistration> log) : BackgroundService
{
    /// <summary>Kubernetes waits 5 s before it empties a deleted namespace, which ends the server's credentials.</summary>
    private static readonly TimeSpan s_namespaceInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(5), s_stopTimeout = TimeSpan.FromSeconds(3), s_stopInterval = TimeSpan.FromSeconds(0.25);

    /// <summary>Backoff for registering again, because an unreachable APIService delays the deletion of namespaces.</summary>
    private readonly Backoff _backoff = new(TimeSpan.FromSeconds(40), TimeSpan.FromMinutes(30));

    private volatile FrontProxy? _frontProxy;
    private DateTimeOffset _nextRegistrationAt, _nextReconcileAt;

    /// <summary>The owner with which this replica has last registered.</summary>
    private OwnerReference? _owner;

    /// <summary>Why the last connection to the API's port was refused, if that was after the API was last available.</summary>
    private volatile string? _refusal;

    /// <summary>The last reported fault; null while the API is available. It starts empty, so that the first success is logged too.</summary>
    private string? _fault = "";

    /// <summary>Null until it has been read.</summary>
    public FrontProxy? FrontProxy => _frontProxy;

    /// <exception cref="IOException">The certificates or the front proxy's CA are not available.</exception>
    public SslServerAuthenticationOptions CreateTlsOptions(Action<string> onRefused) =>
        _frontProxy?.TlsOptions(tls, reason => onRefused(_refusal = reason)) ?? throw new IOException("the front-proxy CA has not been loaded yet");

    /// <summary>Withdraws the APIService if no other replica serves it.</summary>
    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken);
        using var deadline = new CancellationTokenSource(s_stopTimeout, time);
        try
        {
            // The API server needs a moment to notice that the Service has lost this pod.
            ApiServiceObject? service;
            while ((service = await ApiServiceObject.FindAsync(api, deadline.Token)) is { Available.Status: "True" })
                await Task.Delay(s_stopInterval, time, deadline.Token);
            await WithdrawAsync(service, "the last replica stops", cancellationToken);
        }
        catch (Exception e) when (e is KubernetesException or OperationCanceledException)
        {
            // Another replica serves it, or it is left to the agents and to its owner.
        }
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        TaskGroup.RunAsync(token => [agents.RunAsync(token), RepeatAsync(token)], stoppingToken);

    private async Task RepeatAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                await ReconcileAsync(cancellationToken);
            }
            // Any exception that left a background service would stop the server.
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                ReportAvailability(e.Message);
            }

            await Task.Delay(s_namespaceInterval, time, cancellationToken);
        }
    }

    private async Task ReconcileAsync(CancellationToken cancellationToken)
    {
        var ownNamespace = await api.GetAsync(NamespaceObject.Resource, null, KubernetesTarget.DefaultNamespace, cancellationToken);
        var obstacle = ownNamespace.Metadata.DeletionTimestamp is not null ? $"the namespace {KubernetesTarget.DefaultNamespace} is being deleted"
            : agents.AreAgentsGone ? $"no agent has uploaded or answered for {AgentPresence.Timeout.TotalSeconds:0} s"
            : null;
        if (obstacle is not null)
        {
            await WithdrawAsync(await ApiServiceObject.FindAsync(api, cancellationToken), obstacle, cancellationToken);
        }
        else if (time.GetUtcNow() >= _nextReconcileAt)
        {
            _nextReconcileAt = time.GetUtcNow() + s_interval;
            await KeepRegisteredAsync(cancellationToken);
        }
    }

    private async Task KeepRegisteredAsync(CancellationToken cancellationToken)
    {
        _frontProxy = await FrontProxy.ReadAsync(api, cancellationToken);
        var caBundle = Convert.ToBase64String(await File.ReadAllBytesAsync(Path.Combine(tls.Folder, "ca.crt"), cancellationToken));
        var service = await ApiServiceObject.FindAsync(api, cancellationToken);
        var owner = await lease.RenewAsync(cancellationToken);
        if (service is null ? time.GetUtcNow() >= _nextRegistrationAt : service.Spec?.CaBundle != caBundle || owner != _owner)
        {
            await RegisterAsync(caBundle, owner, cancellationToken);
            (_nextRegistrationAt, _owner) = (time.GetUtcNow() + _backoff.Next(), owner);
        }
        else if (service?.Available is { Status: "True" })
        {
            _backoff.Reset();
            (_nextRegistrationAt, _refusal) = (default, null);
            ReportAvailability(null);
        }
        else if (service?.Available is { } condition)
        {
            ReportAvailability(DescribeUnavailability(condition));
        }
    }

    /// <summary>The API server's own message says only that its request has failed.</summary>
    private string DescribeUnavailability(ObjectCondition condition)
    {
        var own = tls.FindFirstToExpire();
        return TrustedAuthorities.FindValidityFault(own, time.GetUtcNow()) is { } fault ? $"the certificate '{own.Subject}' in {tls.Folder} {fault}"
            : _refusal is { } refusal ? $"a client of port {HistoryApi.Port} was refused, probably the API server with its --proxy-client-cert-file: {refusal}"
            : $"the API server must reach port {HistoryApi.Port} of the Service {ArchiveTls.ServerName}: {condition.Message}";
    }

    private async Task RegisterAsync(string caBundle, OwnerReference owner, CancellationToken cancellationToken)
    {
        var name = ArchiveTls.ServerName;
        var manifest = $$"""
            apiVersion: {{ApiServiceObject.Resource.ApiVersion}}
            kind: APIService
            metadata:
              name: {{HistoryApi.ServiceName}}
              ownerReferences: [{apiVersion: {{owner.ApiVersion}}, kind: {{owner.Kind}}, name: "{{owner.Name}}", uid: "{{owner.Uid}}"}]
            spec:
              group: {{HistoryApi.Group}}
              version: {{HistoryApi.Version}}
              groupPriorityMinimum: 100
              versionPriority: 100
              service: {namespace: {{KubernetesTarget.DefaultNamespace}}, name: {{name}}, port: {{HistoryApi.Port}} }
              caBundle: "{{caBundle}}"
            """;
        await api.PatchAsync(ApiServiceObject.Resource, null, HistoryApi.ServiceName,
            new ApiPatch.Apply(Encoding.UTF8.GetBytes(manifest), name, Force: true), null, cancellationToken);
    }

    private async Task WithdrawAsync(ApiServiceObject? service, string reason, CancellationToken cancellationToken)
    {
        if (service is not null)
            await api.DeleteAsync(ApiServiceObject.Resource, null, HistoryApi.ServiceName, new DeletePreconditions(service.Metadata.Uid), cancellationToken);
        ReportAvailability($"it is withdrawn, because {reason}");
    }

    private void ReportAvailability(string? fault)
    {
        metrics.SetApiAvailable(fault is null);
        if (fault is null && _fault is not null)
            LogAvailable();
        else if (fault is not null && fault != _fault)
            LogUnavailable(fault);
        _fault = fault;
    }

    [LoggerMessage(1, LogLevel.Information, "the history API is available through the API server")]
    private partial void LogAvailable();

    [LoggerMessage(2, LogLevel.Warning, "the history API is unavailable: {Reason}")]
    private partial void LogUnavailable(string reason);
}
