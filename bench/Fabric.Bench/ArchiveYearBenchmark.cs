using System.Diagnostics;
using Amazon.Runtime;
using Fabric.Cli.Tests;
using Fabric.HistoryServer;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>Whether a history server levels off: the end of a <see cref="SimulatedYear"/> against its third month.</summary>
internal sealed class ArchiveYearBenchmark(Results results)
{
    private const double Mebi = 1024 * 1024;

    private static readonly int s_firstDays = Scale.Of(65, 2), s_furtherDays = Scale.Of(300, 2), s_questions = Scale.Of(40, 2);

    public async Task RunAsync()
    {
        await RunAsync("on a volume", null);
        using var minio = await LabMinio.StartAsync();
        if (minio is null)
            Results.Progress("archive-year: S3 is skipped, because MinIO is not installed");
        else
            await RunAsync("on S3", new S3Store(new($"s3://{LabMinio.Bucket}"), minio.Endpoint, "us-east-1", new BasicAWSCredentials(LabMinio.User, LabMinio.Password)));
    }

    private static async Task<double[]> MeasureAsync(SimulatedYear year, int days)
    {
        Results.Progress($"  simulating {days} days");
        await year.RunAsync(days);
        var times = new List<double>();
        while (times.Count < s_questions)
        {
            var startedAt = Stopwatch.GetTimestamp();
            await year.AskAsync();
            times.Add(Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds);
        }
        var (bytes, objects, heapBytes) = await year.MeasureAsync();
        return [bytes / Mebi, objects, heapBytes / Mebi, times.Order().ElementAt(times.Count / 2)];
    }

    private async Task RunAsync(string storage, IObjectStore? store)
    {
        await using var server = await RunningServer.StartAsync(store, SimulatedYear.Limits);
        var year = new SimulatedYear(server);
        var (early, late) = (await MeasureAsync(year, s_firstDays), await MeasureAsync(year, s_furtherDays));
        (string Name, string Unit)[] measures = [("stored", "MiB"), ("objects", ""), ("live heap", "MiB"), ("a question's requests, median", "ms")];
        foreach (var (index, (name, unit)) in measures.Index())
            results.Add(new ResultRow($"after a year {storage}: {name}", unit, late[index], null, early[index], $"after {s_firstDays} days", null));
    }
}
