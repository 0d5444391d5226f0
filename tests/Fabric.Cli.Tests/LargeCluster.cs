using System.Collections.Concurrent;
using System.Text.Json;
using Fabric.Agent.Endpoints;
using Fabric.CommandLine.Sources;
using Fabric.Entities;
using Fabric.History;
using Fabric.History.Tests;
using Fabric.Messages;
using Microsoft.AspNetCore.Http;

namespace Fabric.Cli.Tests;

/// <summary>An admin socket that answers for more nodes than it takes connections. Each node has three events, and a tunnel to the next.</summary>
public abstract class LargeCluster : IAsyncLifetime
{
    protected const int NodeCount = HttpSocket.MaxConnections + 16;

    private static readonly DateTimeOffset s_start = new(2026, 5, 4, 3, 0, 0, TimeSpan.Zero);

    private readonly string _folder = Directory.CreateTempSubdirectory("fab-t").FullName;
    private readonly ConcurrentBag<string> _connections = [];
    private HttpSocket? _socket;

    protected static NodeName[] Nodes { get; } = [.. Enumerable.Range(0, NodeCount).Select(i => new NodeName($"node-{i:00}"))];

    protected int ConnectionCount => _connections.Distinct().Count();

    protected string SocketPath => Path.Combine(_folder, "admin.sock");

    public async Task InitializeAsync() => _socket = await HttpSocket.ListenAsync(SocketPath, AnswerAsync, default);

    public async Task DisposeAsync()
    {
        await _socket!.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    protected virtual (PersistenceId Stream, IEvent Event) SecondEvent(NodeName node) => (AgentLifecycle.Id(node), new NodeEvent.DrainChanged(false));

    private async Task AnswerAsync(HttpContext context)
    {
        _connections.Add(context.Connection.Id);
        if (context.Request.Path == AdminPaths.Members)
        {
            var members = Nodes.Select(node => new MemberEntry(node, "uid", 1, "up", "", s_start, "1.0.0", [], [], false, false, false));
            await JsonSerializer.SerializeAsync(context.Response.Body, new(s_start, Nodes[0], null, [.. members]), AdminJson.Default.MembersResult);
            return;
        }
        var ownEvents = context.Request.Path == AdminPaths.Events;
        if (RemoteRequestHandler.Parse(ownEvents ? AgentClient.ProxyPath(Nodes[0], AdminPaths.Events) : context.Request.Path) is not var (name, path))
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }
        await using var journal = await WriteJournalAsync(new NodeName(name));
        if (path == AdminPaths.Events)
        {
            await foreach (var e in JournalFile.ReadAsync(journal.Path, new EventQuery(), default))
                await context.Response.WriteAsync($"{JsonSerializer.Serialize(e, AdminJson.Default.EventEntry)}\n");
            return;
        }
        var bundle = journal.Path + JournalBundle.Extension;
        await using var history = await NodeHistory.OpenAsync(journal.Path, default);
        await JournalBundle.ExportAsync(history, bundle, null, null, null, default);
        await context.Response.SendFileAsync(bundle);
    }

    private async Task<WrittenJournal> WriteJournalAsync(NodeName node)
    {
        var (journal, (stream, second), next) = (new WrittenJournal(node), SecondEvent(node), Nodes[(Array.IndexOf(Nodes, node) + 1) % NodeCount]);
        await journal.HappenAsync(AgentLifecycle.Id(node), s_start, new NodeEvent.AgentStarted(node, "uid", 1, "1.0.0", "boot", NewBoot: false));
        await journal.HappenAsync(stream, s_start.AddSeconds(1), second);
        await journal.HappenAsync(Tunnel.Id(next), s_start.AddSeconds(2),
            new TunnelEvent.TunnelOpened(next, "uid", [IpAddress.Parse("192.0.2.1")], [Cidr.Parse("10.244.1.0/24")]));
        return journal;
    }
}
