using System.Collections.Concurrent;
using System.Text.Json;
using Fabric.Agent.Endpoints;
using Fabric.CommandLine.Sources;
using Fabric.Encryption;
using Fabric.Entities;
using Fabric.History;
using Fabric.History.Tests;
using Fabric.Messages;
using Microsoft.AspNetCore.Http;

namespace Fabric.Cli.Tests;

/// <summary>Commands that ask more nodes than the admin socket takes connections. Each node is strict, and has a tunnel to the next.</summary>
public sealed class LargeClusterTests : IAsyncLifetime
{
    private const int NodeCount = HttpSocket.MaxConnections + 16;

    private static readonly DateTimeOffset s_start = new(2026, 5, 4, 3, 0, 0, TimeSpan.Zero);

    private static readonly NodeName[] s_nodes = [.. Enumerable.Range(0, NodeCount).Select(i => new NodeName($"node-{i:00}"))];

    private readonly string _folder = Directory.CreateTempSubdirectory("fab-t").FullName;
    private readonly ConcurrentBag<string> _connections = [];
    private HttpSocket? _socket;

    private string SocketPath => Path.Combine(_folder, "admin.sock");

    public async Task InitializeAsync() => _socket = await HttpSocket.ListenAsync(SocketPath, AnswerAsync, default);

    public async Task DisposeAsync()
    {
        await _socket!.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task The_encryption_report_has_the_journals_of_all_nodes()
    {
        var run = await CliBinary.RunAsync(SocketPath, "encryption", "report", "--since", "2026-05-04 04:00", "--until", "2026-05-04 05:00");

        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Assert.Contains($"{NodeCount} of {NodeCount} pairs refused plaintext all the time", run.Stdout, StringComparison.Ordinal);
        // These journals are so small that some requests would end before the limit is reached.
        Assert.InRange(_connections.Distinct().Count(), 1, HttpSocket.MaxConnections / 2);
    }

    [Fact]
    public async Task The_newest_events_of_all_nodes_are_merged_in_order()
    {
        var run = await CliBinary.RunAsync(SocketPath, "events", "--all-nodes", "--limit", $"{NodeCount + 1}", "-o", "json");

        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        var events = run.Stdout.TrimEnd().Split('\n').Select(line => AgentClient.Read(line, AdminJson.Default.EventEntry));
        Assert.Equal([$"{s_nodes[^1]} #2", .. s_nodes.Select(node => $"{node} #3")], events.Select(e => $"{e.Node} #{e.Ordering}"));
    }

    private async Task AnswerAsync(HttpContext context)
    {
        _connections.Add(context.Connection.Id);
        if (RemoteQuestions.Parse(context.Request.Path) is not var (name, path))
        {
            var members = s_nodes.Select(node => new MemberEntry(node, "uid", 1, "up", "", s_start, "1.0.0", [], [], false, false, false));
            await JsonSerializer.SerializeAsync(context.Response.Body, new(s_start, s_nodes[0], null, [.. members]), AdminJson.Default.MembersAnswer);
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

    private static async Task<WrittenJournal> WriteJournalAsync(NodeName node)
    {
        var (journal, source, next) = (new WrittenJournal(node), EncryptionEvent.Stream(node), s_nodes[(Array.IndexOf(s_nodes, node) + 1) % NodeCount]);
        await journal.HappenAsync(NodeLife.Id(node), s_start, new NodeEvent.AgentStarted(node, "uid", 1, "1.0.0", "boot", NewBoot: false));
        await journal.HappenAsync(ClusterObserver.Id(source), s_start.AddSeconds(1),
            new EncryptionChanged(EncryptionMode.Strict, [], [], []) { Source = source, SequenceNr = 1 });
        await journal.HappenAsync(Tunnel.Id(next), s_start.AddSeconds(2),
            new TunnelEvent.TunnelOpened(next, "uid", [IpAddress.Parse("192.0.2.1")], [Cidr.Parse("10.244.1.0/24")]));
        return journal;
    }
}
