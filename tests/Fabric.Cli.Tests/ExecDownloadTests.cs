using System.IO.Compression;
using Fabric.CommandLine;

namespace Fabric.Cli.Tests;

public sealed class ExecDownloadTests : IDisposable
{
    private const string Reset = "error: error reading from error stream: next reader: read tcp 10.0.0.2:54020->10.0.0.1:6443: read: connection reset by peer";

    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData(Reset, 1, 2, true)]
    [InlineData(Reset, 3, 3, false)]
    [InlineData("command terminated with exit code 2", 1, 1, false)]
    public async Task Only_a_broken_stream_is_retried_and_at_most_twice(string error, int failures, int expectedAttempts, bool succeeds)
    {
        var attempts = 0;

        var thrown = await Record.ExceptionAsync(() => ExecDownload.RetryAsync(_file,
            () => ++attempts <= failures ? throw new CommandException(ExitCode.Unreachable, error) : File.WriteAllBytesAsync(_file, Gzip())));

        Assert.Equal((expectedAttempts, succeeds ? null : error), (attempts, thrown?.Message));
    }

    [Fact]
    public async Task A_download_that_ends_early_without_an_error_is_retried()
    {
        var whole = Gzip();
        for (var length = 0; length < whole.Length; length++)
        {
            var downloads = new Queue<byte[]>([whole[..length], whole]);

            await ExecDownload.RetryAsync(_file, () => File.WriteAllBytesAsync(_file, downloads.Dequeue()));

            Assert.Empty(downloads);
        }
    }

    private static byte[] Gzip()
    {
        using var bytes = new MemoryStream();
        using (var writer = new StreamWriter(new GZipStream(bytes, CompressionLevel.Fastest)))
            writer.Write(string.Join(' ', Enumerable.Range(0, 50)));
        return bytes.ToArray();
    }
}
