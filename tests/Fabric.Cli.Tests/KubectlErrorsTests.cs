using System.IO.Pipelines;
using System.Text;

namespace Fabric.Cli.Tests;

public sealed class KubectlErrorsTests
{
    /// <param name="chunks">A bar separates the reads.</param>
    [Theory]
    [InlineData("command terminated with exit code 1\n", "")]
    [InlineData("fabric: no such pod\ncommand termi|nated with exit code 2|\n", "fabric: no such pod\n")]
    [InlineData("command terminated with exit code 1\n|more\n", "command terminated with exit code 1\nmore\n")]
    [InlineData("command terminated with exit code 137\n", "command terminated with exit code 137\n")]
    [InlineData("error: unable to upgrade connection\n", "error: unable to upgrade connection\n")]
    [InlineData("comm", "comm")]
    public async Task Only_the_closing_remark_about_an_exit_code_of_Fabric_is_dropped(string chunks, string expected)
    {
        // The writer waits until each chunk has been read.
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        using var forwarded = new MemoryStream();

        var forwarding = KubectlErrors.ForwardAsync(pipe.Reader.AsStream(), forwarded);
        foreach (var chunk in chunks.Split('|'))
            await pipe.Writer.WriteAsync(Encoding.UTF8.GetBytes(chunk));
        await pipe.Writer.CompleteAsync();
        await forwarding;

        Assert.Equal(expected, Encoding.UTF8.GetString(forwarded.ToArray()));
    }
}
