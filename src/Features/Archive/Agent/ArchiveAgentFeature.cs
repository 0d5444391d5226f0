using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Messages;
using Fabric.WhatIf.Agent;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Archive.Agent;

/// <summary>Copies the node's history to the history server, and lets CLI commands read it there. Forwarding never depends on it.</summary>
public sealed class ArchiveAgentFeature : AgentFeature
{
    public override IEnumerable<OptionSpec> Options => ArchiveOptions.Specs;

    public static IContribution[] ForAgent() => [new ArchiveAgentFeature()];

    public override NodeOptions ReadOptions(NodeOptions options, OptionValues values) => options.With(ArchiveOptions.Read(options, values));

    public override void AddHostServices(IServiceCollection services, NodeOptions options)
    {
        // The CLI infers from the missing admin API routes that no history server is configured.
        if (options.Get<ArchiveOptions>() is not { IsEnabled: true } archive)
            return;
        if (archive.Service is { } service)
            services.AddPart(s => s.Create<HistoryServiceWatcher>(service));
        services.AddSingleton(archive)
            .AddSingleton(s => new ServerConnection(archive, s.GetService<HistoryServiceWatcher>(), s.GetRequiredService<TimeProvider>())
            {
                Node = options.NodeName,
            })
            .AddPart<Uploader>().AddStatus<Uploader>().AddSingleton<IMetricSource>(s => s.GetRequiredService<Uploader>())
            .AddSingleton<IAdminRoutes, ArchiveProxy>().AddSingleton<IArchivedRequests, ArchivedRequests>();
        if (archive.QueryAddress is not null)
            services.AddPart(s => s.Create<QueryListener>(options.NodeName)).AddSingleton<IReadOnlyListener>(s => s.GetRequiredService<QueryListener>());
        // Also without queries, because the APIService is left over when they are turned off.
        if (archive.QueryAddress is not null || archive.Service is not null)
            services.AddLeaderTask((s, token) => s.Create<ApiServiceGuard>().RunAsync(token));
    }
}
