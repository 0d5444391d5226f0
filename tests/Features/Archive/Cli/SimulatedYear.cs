using System.Text.Json;
using Fabric.Actors;
using Fabric.Archive;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

/// <summary>A server with the default limits, and a cluster in which pods and nodes come and go, and certificates expire.</summary>
/// <remarks>
/// 20 CronJobs run every minute on two nodes, one of which is replaced each day. Certificates last 90 days, and are renewed two days late. To save time, a
/// day's pods are uploaded in four of its hours, each in two parts.
/// </remarks>
internal sealed class SimulatedYear(RunningServer server)
{
    public const int CertificateDays = 90, OutageDays = 2;

    private const int Nodes = 2, HoursPerDay = 4, Parts = 2, CronJobs = 20, RecordBytes = 8 << 10;
    private const int PodsPerUpload = CronJobs * 24 * 60 / (Nodes * HoursPerDay * Parts);

    private readonly DateTimeOffset _start = SegmentId.Floor(server.Now, TimeSpan.FromDays(1)).AddDays(1);
    private readonly Random _random = new(1);

    /// <summary>As in the nodes' files, history waits here while it can't be uploaded.</summary>
    private readonly Queue<Segment> _backlog = [];

    private DateTimeOffset _certificatesUntil;
    private int _day, _pods;

    public static Retention Limits { get; } = new(TimeSpan.FromDays(30), 16L << 30);

    /// <summary>The days on which uploads were refused because of an expired certificate.</summary>
    public int DaysWithExpiredCertificate { get; private set; }

    public async Task RunAsync(int days)
    {
        for (var end = _day + days; _day < end; _day++)
        {
            var midnight = _start.AddDays(_day);
            server.Now = midnight.AddHours(23);
            if (server.Now > _certificatesUntil.AddDays(OutageDays))
            {
                // The server's and the agents' take turns at expiring first.
                _certificatesUntil = midnight.AddDays(CertificateDays);
                var (isServers, later) = (_day / CertificateDays % 2 == 0, _certificatesUntil.AddDays(CertificateDays));
                LabHistoryCertificates.Create(server.Folder, isServers ? _certificatesUntil : later, isServers ? later : _certificatesUntil);
            }
            for (var upload = 0; upload < HoursPerDay * Nodes * Parts; upload++)
                _backlog.Enqueue(CreateSegment(midnight.AddHours(upload / (Nodes * Parts) * 24 / HoursPerDay), _day + upload / Parts % Nodes, upload % Parts));
            await UploadAsync();
            await server.MaintainAsync();
        }
    }

    /// <summary>Searches the whole archive for the newest pod and an address, and then reads the last day of the nodes that had the pod.</summary>
    /// <returns>The number of segments that were read.</returns>
    public async Task<int> AskAsync()
    {
        using var connection = server.Connect();
        var (range, count) = (ArchiveRoutes.RangeQuery(server.Now.AddDays(-1), null), 0);
        await GetNodesAsync($"{ArchiveRoutes.Index}?prefix={Uri.EscapeDataString($"{AddressTerm(_pods)}=")}");
        await GetNodesAsync($"{ArchiveRoutes.Nodes}?{range}");
        foreach (var node in (await GetNodesAsync($"{ArchiveRoutes.Index}?prefix={Uri.EscapeDataString($"{PodTerm(_pods)}=")}")).Nodes)
        {
            var list = await connection.SendAsync($"{ArchiveRoutes.Segments}?node={node}&{range}", null, default);
            foreach (var (id, _) in JsonSerializer.Deserialize(list, ArchiveJson.Default.SegmentList)!.Segments)
                count += Segment.Parse(await connection.SendAsync($"{ArchiveRoutes.Segment}?key={id.Key}", null, default)).Id == id ? 1 : 0;
        }
        return count;

        async Task<NodeList> GetNodesAsync(string path) =>
            JsonSerializer.Deserialize(await connection.SendAsync(path, null, default), ArchiveJson.Default.NodeList)!;
    }

    /// <returns>What is stored, and the live objects of this process.</returns>
    public async Task<(long Bytes, long Objects, long HeapBytes)> MeasureAsync()
    {
        var sizes = await server.Store.ListAsync("", default).Select(found => found.SizeBytes).ToListAsync();
        return (sizes.Sum(), sizes.Count, GC.GetTotalMemory(forceFullCollection: true));
    }

    private static string PodTerm(int pod) => IndexTerms.OfPod("ci", $"job-{pod % CronJobs}-{29_000_000 + pod / CronJobs}-{(uint)pod * 2654435761 >> 12:x5}");

    private static string AddressTerm(int pod) => IndexTerms.OfAddress(IpAddress.Parse($"10.244.1.{pod % 250}"));

    private Segment CreateSegment(DateTimeOffset hour, int node, int part)
    {
        var (value, length) = (new byte[RecordBytes], TimeSpan.FromHours(1) / Parts);
        _random.NextBytes(value);
        var terms = Enumerable.Range(_pods + 1, PodsPerUpload).SelectMany(pod => (string[])[PodTerm(pod), AddressTerm(pod)]).Distinct().ToList();
        _pods += PodsPerUpload;
        return RunningServer.SegmentOf(new SegmentId(new NodeName($"node-{node}"), hour, hour + part * length, hour + (part + 1) * length), value, terms);
    }

    private async Task UploadAsync()
    {
        using var connection = server.Connect();
        try
        {
            for (; _backlog.TryPeek(out var segment); _backlog.Dequeue())
                await connection.SendAsync(ArchiveRoutes.Segment, segment.Bytes, default);
        }
        catch (ArchiveException e) when (e.Message.Contains(" expired on ", StringComparison.Ordinal))
        {
            DaysWithExpiredCertificate++;
        }
    }
}
