using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.Messages;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Cli.Tests.Traffic;

/// <summary><c>observe --journal</c>, without an agent.</summary>
[Trait("Feature", "flow-records")]
public sealed class OfflineTrafficTests
{
    [Fact]
    public async Task The_records_beside_a_journal_are_shown_and_a_node_without_any_is_named()
    {
        var clock = new WrittenClock();
        await using WrittenNode a = await WrittenNode.MakeAsync(1, clock), b = await WrittenNode.MakeAsync(2, clock);
        using (var writer = TrafficWriter.Open(TrafficFile.PathForJournal(a.Path)))
            writer.Write([Record(Direct, 3, a.Name), Record(Direct with { Port = 22, Egress = Denial }, 1, a.Name)], [], Noon);

        var denied = await CliBinary.RunAsync("/nonexistent.sock", "observe", "--journal", a.Path, "--verdict", "denied");
        var both = await CliBinary.RunAsync("/nonexistent.sock", "observe", "--journal", a.Path, "--journal", b.Path);

        Assert.Equal(0, denied.ExitCode);
        Assert.Matches("shop/web-1 +shop/db-0 .* tcp/22 .* DENIED", denied.Stdout);
        Assert.DoesNotContain("tcp/5432", denied.Stdout, StringComparison.Ordinal);
        Assert.Equal(3, both.ExitCode);
        Assert.Contains("tcp/5432", both.Stdout, StringComparison.Ordinal);
        Assert.Contains("there is no traffic.db beside its journal", both.Stderr, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verbose_rows_tell_the_dialled_addresses_of_a_Service_apart()
    {
        await using var node = await WrittenNode.MakeAsync(1, new WrittenClock());
        TrafficService[] dialled = [Service, Service with { Address = IpAddress.Parse("192.0.2.7") }];
        using (var writer = TrafficWriter.Open(TrafficFile.PathForJournal(node.Path)))
            writer.Write([.. dialled.Select(service => Record(Direct with { Service = service }, 1, node.Name))], [], Noon);

        var result = await CliBinary.RunAsync("/nonexistent.sock", "observe", "--journal", node.Path, "--verbose");

        Assert.All(dialled, service => Assert.Matches($"{Web.Address} +{service.Address} +{Db.Address} ", result.Stdout));
    }
}
