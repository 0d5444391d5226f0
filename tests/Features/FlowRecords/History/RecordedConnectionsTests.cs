using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.History.Tests.Traffic;

/// <summary>What is read from a file of flow records besides queries: the connections of the last day, and copies.</summary>
[Trait("Feature", "flow-records")]
public sealed class RecordedConnectionsTests : IDisposable
{
    private static readonly RecordedPod s_web = new("shop", "web-1", ImmutableSortedDictionary<string, string>.Empty.Add("app", "web").Add("owner", "zqxmark"),
        [Web.Address], ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>.Empty, [], Noon.AddSeconds(5), Noon.AddSeconds(5));

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    public static TheoryData<string> StoredFiles => [.. Directory.GetFiles(Stored(), "*.db").Select(file => Path.GetFileName(file))];

    private string File => Path.Combine(_folder.FullName, TrafficFile.Name);

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Connections_are_those_that_passed_with_the_addresses_that_policies_saw()
    {
        var gateway = IpAddress.Parse("10.244.1.1");
        Write(Direct with { Service = Service }, Direct with { Port = 22, Egress = Denial },
            Direct with { Source = External("192.0.2.10"), TranslatedSource = gateway },
            Direct with { Source = new TrafficEnd(IpAddress.Parse("10.244.1.2"), TrafficEndKind.Node, A), Target = Web });

        var answer = Read(isOpen: flow => flow.Service is not null);

        Assert.Equal([(Web.Address, true), (gateway, false)], answer.Connections.Select(c => (c.Source, c.Open)));
        Assert.All(answer.Connections, c => Assert.Equal((Db.Address, 5432), (c.Target, c.Port)));
        Assert.Equal((Noon, Noon, 2), (answer.Since, answer.Pods.Single().First, answer.Pods.Single().Labels.Count));
        Assert.Equal([Web.Address], Read(isWanted: pod => pod.Name == "web-1").Connections.Select(c => c.Source));
        Assert.Equal(1, Read(limit: 1).Omitted);
        Assert.Empty(Read(at: Noon.AddHours(25)).Connections);
    }

    [Fact]
    public void A_pod_does_not_inherit_the_names_that_an_earlier_pod_with_its_address_resolved()
    {
        var server = External("198.18.0.1");
        Write(Direct with { Source = Web with { Pod = "old-1" }, Target = server with { Domain = "old.test" } });
        using (var writer = TrafficWriter.Open(File))
            writer.Write([Record(Direct with { Target = server with { Domain = "new.test" } }, at: Noon.AddSeconds(30))], [], Noon.AddSeconds(30));

        Assert.Equal("new.test", Assert.Single(Assert.Single(Read().Connections).Domains!.Value));
    }

    [Fact]
    public void A_redacted_copy_has_the_counts_and_no_name()
    {
        var client = Pod("zqxmark-1", "10.244.1.9", A, "zqxspace") with { Labels = "zqxkey=zqxvalue" };
        Write(Direct with { Source = client, Service = Service with { Name = "zqxspace/zqxservice" }, Egress = Denial with { Policy = "zqxpolicy" } }, Direct);
        var copy = Path.Combine(_folder.FullName, "copy.db");

        TrafficCopy.Write(File, copy, Noon, Redaction.WithKey("secret"));

        Assert.DoesNotMatch(@"zqx|web-1|app=web|10\.244\.1\.", Encoding.Latin1.GetString(System.IO.File.ReadAllBytes(copy)));
        Assert.Equal([(TrafficVerdict.Denied, 1), (TrafficVerdict.Allowed, 1)],
            TrafficReader.Read(copy, A, new TrafficQuery(Noon, null, TrafficFilter.All), default).Records.Select(r => (r.Flow.Verdict, r.Counts.Connections)));
    }

    /// <summary>Each file was written by an agent of that version, and stays as it is. Its <c>.txt</c> has what it means.</summary>
    [Theory]
    [MemberData(nameof(StoredFiles))]
    public void A_stored_file_has_the_records_that_it_had_and_can_be_written_on(string name)
    {
        System.IO.File.WriteAllBytes(File, System.IO.File.ReadAllBytes(Path.Combine(Stored(), name)));
        var expected = System.IO.File.ReadAllLines(Path.Combine(Stored(), Path.ChangeExtension(name, "txt")));

        Assert.Equal(expected, Lines());
        Assert.NotEmpty(RecordedConnections.Read(File, Records()[0].Flow.Target.Node!.Value, Records().Max(r => r.Last), _ => false, null, null, 9, default)
            .Pods);
        TrafficWriter.Open(File).Dispose();
        Assert.Equal(expected, Lines());

        ImmutableArray<TrafficRecord> Records() =>
            TrafficReader.Read(File, A, new TrafficQuery(DateTimeOffset.UnixEpoch, null, TrafficFilter.All), default).Records;

        IEnumerable<string> Lines() => Records().Select(r =>
            $"{r.Flow.Source} {r.Flow.Target} {r.Flow.Service?.Name ?? "-"} {r.Flow.PortName} {r.Counts.Connections} {EnumNames.Of(r.Flow.Verdict)}")
            .Order(StringComparer.Ordinal);
    }

    private static string Stored([CallerFilePath] string self = "") => Path.Combine(Path.GetDirectoryName(self)!, "Stored");

    private void Write(params TrafficFlow[] flows)
    {
        using var writer = TrafficWriter.Open(File);
        writer.Write(flows.Select(flow => Record(flow)), [], Noon, s_web);
    }

    private ConnectionsResult Read(Func<TrafficFlow, bool>? isOpen = null, Func<RecordedPod, bool>? isWanted = null, int limit = 100,
        DateTimeOffset? at = null) =>
        RecordedConnections.Read(File, A, at ?? Noon.AddMinutes(1), isOpen ?? (_ => false), isWanted, null, limit, default);
}
