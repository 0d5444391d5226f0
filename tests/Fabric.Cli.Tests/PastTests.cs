using System.Text.Json;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests;
using Fabric.VirtualIps;

namespace Fabric.Cli.Tests;

/// <summary>Questions about the past, which no agent need answer.</summary>
public sealed class PastTests
{
    [Theory]
    [InlineData("ports", "--at", "#8")]
    [InlineData("ips", "--at", "2026-05-04T03:02:02.005Z")]
    [InlineData("mesh")]
    [InlineData("flows")]
    [InlineData("members")]
    [InlineData("addresses")]
    [InlineData("diff", "#9", "#19")]
    [Trait("Tier", "release")]
    public async Task A_journal_answers_without_an_agent(params string[] arguments)
    {
        await using var admin = await RunningAdmin.StartAsync();
        await admin.Node.ProgramAsync(61_000);
        await StoreClusterAsync(admin);

        var run = await CliBinary.RunAsync("/nonexistent.sock", [.. arguments, "--journal", admin.JournalPath]);

        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Golden.Check($"past {arguments[0]}", run.Stdout);
    }

    [Theory]
    [InlineData("ports", "--at", "#8")]
    [InlineData("timeline", "default/db-0")]
    [InlineData("explain", "ip", "10.244.1.3")]
    [InlineData("journal", "check")]
    [Trait("Tier", "release")]
    public async Task The_journal_of_the_admin_sockets_agent_is_found_without_being_named(params string[] arguments)
    {
        await using var admin = await RunningAdmin.StartAsync(tellsJournal: true);

        var found = await CliBinary.RunWithAsync(admin.SocketPath, "", arguments);
        var named = await CliBinary.RunWithAsync("/nonexistent.sock", "", [.. arguments, "--journal", admin.JournalPath]);

        Assert.Equal((named.ExitCode, named.Stdout, named.Stderr), (found.ExitCode, found.Stdout, found.Stderr));
    }

    [Fact]
    public async Task Json_says_the_moment_and_the_reach_of_the_journal()
    {
        await using var admin = await RunningAdmin.StartAsync();

        var run = await CliBinary.RunAsync("/nonexistent.sock", "ports", "--journal", admin.JournalPath, "--at", "#8", "-o", "json");

        var answer = JsonSerializer.Deserialize(run.Stdout, AdminJson.Default.PortsResult)!;
        Assert.Equal((8, 1, 18), (answer.AsOf!.Ordering, answer.AsOf.Journal.FirstOrdering, answer.AsOf.Journal.LastOrdering));
    }

    [Fact]
    public async Task Events_of_several_journals_are_one_story()
    {
        await using var admin = await RunningAdmin.StartAsync();
        var other = Path.Combine(Path.GetDirectoryName(admin.JournalPath)!, "other.db");
        await WriteOtherAsync(other);

        var run = await CliBinary.RunAsync("/nonexistent.sock",
            "events", "--journal", admin.JournalPath, "--journal", other, "--until", "2026-05-04T03:02:02.001Z");
        var newest = await CliBinary.RunAsync(
            "/nonexistent.sock", "events", "--journal", admin.JournalPath, "--journal", other, "-o", "json", "--limit", "2");

        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Golden.Check("events of two nodes", run.Stdout);
        var entries = newest.Stdout.TrimEnd().Split('\n').Select(l => JsonSerializer.Deserialize(l, AdminJson.Default.EventEntry)!).ToArray();
        Assert.Equal([("node-a", 18L), ("node-b", 2L)], entries.Select(e => (e.Node!.Value.Value, e.Ordering)));
        Assert.Equal(new ObjectRef("Pod", "default", "web-1", "0c1d", "4711"), entries[1].ObjectRef);
    }

    [Fact]
    public async Task Without_an_agent_events_come_from_this_machines_journal_and_that_is_said()
    {
        await using var admin = await RunningAdmin.StartAsync();

        var run = await CliBinary.RunWithAsync("/nonexistent.sock", admin.JournalPath, "events", "--limit", "1");

        Assert.Equal(0, run.ExitCode);
        Assert.Contains("detach requested: CNI DEL", run.Stdout, StringComparison.Ordinal);
        Assert.Equal($"fabric: no agent at /nonexistent.sock: there is no such socket; reading {admin.JournalPath} instead\n", run.Stderr);
    }

    [Fact]
    public async Task A_moment_that_the_journal_does_not_know_is_code_1_and_names_its_reach()
    {
        await using var admin = await RunningAdmin.StartAsync();

        var early = await CliBinary.RunAsync("/nonexistent.sock", "ports", "--journal", admin.JournalPath, "--at", "2026-05-01T00:00:00Z");
        var wrong = await CliBinary.RunAsync("/nonexistent.sock", "ports", "--journal", admin.JournalPath, "--at", "noon");

        Assert.Equal((1, ""), (early.ExitCode, early.Stdout));
        Assert.Contains("which reaches from #1", early.Stderr, StringComparison.Ordinal);
        Assert.Equal(2, wrong.ExitCode);
    }

    private static async Task StoreClusterAsync(RunningAdmin admin)
    {
        var (membership, node, at) = (new Membership(), new NodeName("node-b"), SampleNode.Start);
        var joined = membership.Evolve(membership.Initial,
            new MembershipEvent.MemberJoining(node, "77aa", 3, [IpAddress.Parse("192.0.2.11")], [], "0.1.0", 1, at));
        var up = membership.Evolve(joined, new MembershipEvent.MemberUp(node, 3, "its lease is renewed", at.AddSeconds(1)));
        var followed = new FollowedState<Membership.State>(Membership.Id("fabric"), 2, 0, up);
        await admin.Journal.SaveSnapshotAsync(FollowedStreams.Membership.ToSnapshot(followed, admin.Journal.LastOrdering, default), CancellationToken.None);
        var addresses = new FollowedState<ClusterAddresses.State>(ClusterAddresses.Id("fabric"), 5, 0, SampleNode.Addresses);
        await admin.Journal.SaveSnapshotAsync(VirtualIpStreams.Addresses.ToSnapshot(addresses, admin.Journal.LastOrdering, default), CancellationToken.None);
        var places = new FollowedState<AddressAssignments.State>(AddressAssignments.Id("fabric"), 4, 0, SampleNode.Places);
        await admin.Journal.SaveSnapshotAsync(VirtualIpStreams.AddressAssignments.ToSnapshot(places, admin.Journal.LastOrdering, default),
            CancellationToken.None);
    }

    private static async Task WriteOtherAsync(string path)
    {
        await using var journal = SqliteNodeJournal.Open(path);
        var node = new NodeName("node-b");
        await AppendAsync(AgentLifecycle.Id(node), 1000, new NodeEvent.AgentStarted(node, "77aa", 3, "0.1.0", "boot-9", false), null);
        await AppendAsync(Bridge.Id("fab0"), 90_000,
            new BridgeEvent.OfPortTaken(SampleNode.Nameless, new OfPort(70), false), new ObjectRef("Pod", "default", "web-1", "0c1d", "4711"));

        async Task AppendAsync(PersistenceId stream, int afterMs, IEvent e, ObjectRef? about)
        {
            // Half a second slow; the hybrid clock has heard of the others.
            var at = SampleNode.Start.AddMilliseconds(afterMs);
            var envelope = new EventEnvelope
            {
                Stream = stream, SequenceNr = 1, CommitId = new CommitId("node-b", 3, afterMs), Hlc = new Hlc(at.ToUnixTimeMilliseconds(), 0),
                WallTime = at.AddMilliseconds(-500), Manifest = NodeEvents.Catalog.ManifestOf(e), Correlation = CorrelationId.None,
                ObjectRef = about, Crc32C = 0, Payload = NodeEvents.Catalog.Encode(e),
            };
            await journal.AppendAsync(new Append(stream, 0, [envelope.WithChecksum()], Durability.Process, []), CancellationToken.None);
        }
    }
}
