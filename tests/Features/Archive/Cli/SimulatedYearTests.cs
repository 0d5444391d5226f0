using Xunit.Abstractions;

namespace Fabric.Cli.Tests;

/// <summary>It runs alone, because it measures this process's heap.</summary>
[CollectionDefinition(nameof(SimulatedYear), DisableParallelization = true)]
public sealed class SimulatedYearCollection;

[Collection(nameof(SimulatedYear))]
[Trait("Tier", "all")]
[Trait("Feature", "archive")]
public sealed class SimulatedYearTests(MinioServer minio, ITestOutputHelper output) : IClassFixture<MinioServer>
{
    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Bytes_objects_memory_and_the_reads_of_a_question_level_off(bool isS3)
    {
        await using var server = await RunningServer.StartAsync(isS3 ? minio.Open() : null, SimulatedYear.Limits);
        var (year, samples) = (new SimulatedYear(server), new List<(long Bytes, long Objects, long HeapBytes, long ReadBytes)>());
        foreach (var days in (int[])[65, 100, 100, 100])
        {
            await year.RunAsync(days);
            var before = server.Store.ReadBytes;
            Assert.Equal(4, await year.AskAsync());
            var read = server.Store.ReadBytes - before;
            var (bytes, objects, heapBytes) = await year.MeasureAsync();
            samples.Add((bytes, objects, heapBytes, read));
            output.WriteLine($"{samples[^1]}");
        }

        Assert.Equal(3 * SimulatedYear.OutageDays, year.DaysWithExpiredCertificate);
        Assert.All(samples, sample =>
        {
            Assert.InRange((double)sample.Bytes / samples[0].Bytes, 0.95, 1.05);
            Assert.InRange((double)sample.Objects / samples[0].Objects, 0.9, 1.1);
            Assert.InRange((double)sample.ReadBytes / samples[0].ReadBytes, 0.8, 1.2);
            Assert.InRange(sample.HeapBytes, 0, samples[0].HeapBytes + (16 << 20));
        });
    }
}
