using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Microsoft.Extensions.Logging;

namespace Fabric.Services.Agent;

/// <summary>Records the node's Service state in a separate journal. Lives on the event loop.</summary>
/// <remarks>
/// Changes are recorded after they take effect, so a slow or full disk never delays an endpoint update. A change that could not be written is included in the
/// next event, because each event is the difference from the journal's state.
/// </remarks>
internal sealed class ServiceJournal(FeatureJournalWriter writer) : IAsyncDisposable
{
    public INodeJournal Events => writer.Events;

    /// <summary>The state recorded in the journal.</summary>
    public ServiceState State => (ServiceState)writer.State;

    /// <summary>See <see cref="FeatureJournalWriter.OpenAsync"/>.</summary>
    public static Task<ServiceJournal> OpenAsync(
        StateDirectory directory, NodeOptions options, EntityHost host, HlcClock clock, TimeProvider time, ILogger log,
        CancellationToken cancellationToken) =>
        FeatureJournalWriter.OpenAsync(ServiceHistory.Instance, directory, file => ReadAsync(file, options, host, clock, cancellationToken), time, log);

    /// <summary>See <see cref="FeatureJournalWriter.ReadAsync"/>.</summary>
    public static async Task<ServiceJournal> ReadAsync(
        INodeJournal journal, NodeOptions options, EntityHost host, HlcClock clock, CancellationToken cancellationToken)
    {
        var retention = options.JournalRetention with { SizeBytes = options.JournalRetention.SizeBytes / 10 };
        return new(await FeatureJournalWriter.ReadAsync(ServiceHistory.Instance, journal, options.NodeName, retention, host, clock, cancellationToken));
    }

    /// <summary>Records the node's Service state.</summary>
    /// <param name="reason">What has changed since the last call, as a sentence.</param>
    /// <param name="causes">The frontends that have causes here get these instead.</param>
    /// <returns>Null on success; otherwise why the write is incomplete.</returns>
    public Task<string?> WriteAsync(ServiceState state, string reason, CancellationToken cancellationToken, FrontendCauses? causes = null) =>
        writer.WriteAsync(recorded => state.EventsSince((ServiceState)recorded, reason)
            .Select(e => causes is null ? e : e.WithCauses(id => causes.Of(id).DefaultIfEmpty(reason))), cancellationToken);

    public ValueTask DisposeAsync() => writer.DisposeAsync();
}
