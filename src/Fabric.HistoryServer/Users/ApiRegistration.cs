using System.Text;
using System.Text.Json.Serialization;
using Fabric.Archive;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Fabric.HistoryServer;

/// <summary>Keeps the server's APIService registered, and reloads the API server's front proxy settings.</summary>
/// <remarks>The Helm chart can't manage the APIService, because the leader of the node agents deletes it when the history server is unavailable.</remarks>
internal sealed partial class ApiRegistration(IKubernetesApi api, ServerOptions options, ServerMetrics metrics, TimeProvider time, ILogger<ApiRegistration> log)
    : BackgroundService
{
    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(5);

    /// <summary>Backoff for registering again, because an unreachable APIService delays the deletion of namespaces.</summary>
    private readonly Backoff _backoff = new(TimeSpan.FromSeconds(40), TimeSpan.FromMinutes(30));

    private volatile FrontProxy? _frontProxy;
    private DateTimeOffset _nextRegistrationAt;

    /// <summary>The last reported fault; null while the API is available. It starts empty, so that the first success is logged too.</summary>
    private string? _fault = "";

    /// <summary>Null until it has been read.</summary>
    public FrontProxy? FrontProxy => _frontProxy;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (true)
        {
            try
            {
                await ReconcileAsync(stoppingToken);
            }
            catch (Exception e) when (e is KubernetesException or IOException or UnauthorizedAccessException)
            {
                ReportAvailability(e.Message);
            }

            await Task.Delay(s_interval, time, stoppingToken);
        }
    }

    private async Task ReconcileAsync(CancellationToken cancellationToken)
    {
        _frontProxy = await FrontProxy.ReadAsync(api, cancellationToken);
        var caBundle = Convert.ToBase64String(await File.ReadAllBytesAsync(Path.Combine(options.TlsFolder, "ca.crt"), cancellationToken));
        var service = await ApiServiceObject.FindAsync(api, cancellationToken);
        if (service is null ? time.GetUtcNow() >= _nextRegistrationAt : service.Spec?.CaBundle != caBundle)
        {
            await RegisterAsync(caBundle, cancellationToken);
            _nextRegistrationAt = time.GetUtcNow() + _backoff.Next();
        }
        else if (service?.Available is { Status: "True" })
        {
            _backoff.Reset();
            _nextRegistrationAt = default;
            ReportAvailability(null);
        }
        else if (service?.Available is { } condition)
        {
            ReportAvailability($"the API server must reach port {HistoryApi.Port} of the Service {ArchiveTls.ServerName}: {condition.Message}");
        }
    }

    /// <summary>Applies the APIService. Its owner is the Helm chart's ClusterRole, so Kubernetes deletes it when the server is uninstalled.</summary>
    private async Task RegisterAsync(string caBundle, CancellationToken cancellationToken)
    {
        var (kind, name) = (ClusterRoleObject.Resource, ArchiveTls.ServerName);
        var owner = await api.GetAsync(kind, null, name, cancellationToken);
        var manifest = $$"""
            apiVersion: {{ApiServiceObject.Resource.ApiVersion}}
            kind: APIService
            metadata:
              name: {{HistoryApi.ServiceName}}
              ownerReferences: [{apiVersion: {{kind.ApiVersion}}, kind: {{kind.Kind}}, name: {{name}}, uid: "{{owner.Metadata.Uid}}"}]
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

/// <summary>A ClusterRole, of which only the uid is read.</summary>
internal sealed record ClusterRoleObject(ObjectMeta Metadata) : IApiObject
{
    public static ResourceKind<ClusterRoleObject> Resource { get; } =
        new("rbac.authorization.k8s.io", "v1", "ClusterRole", "clusterroles", IsNamespaced: false, ClusterRoleJson.Default.ClusterRoleObject);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(ClusterRoleObject))]
internal sealed partial class ClusterRoleJson : JsonSerializerContext;
