using System.Diagnostics;
using System.Net.Sockets;
using System.Text;

namespace Fabric.Cli.Tests;

/// <summary>What somebody at a terminal sees while an answer takes its time; the terminal is script(1)'s.</summary>
public sealed class ProgressLineTests
{
    private const string Clear = "\r\u001b[K";

    [Fact]
    public async Task A_question_that_takes_long_says_so_and_leaves_nothing_behind()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        var directory = Directory.CreateTempSubdirectory("fab-t");
        try
        {
            var path = Path.Combine(directory.FullName, "admin.sock");
            using var agent = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            agent.Bind(new UnixDomainSocketEndPoint(path));
            agent.Listen();
            var start = new ProcessStartInfo("script", ["-qec", $"{CliBinary.FilePath} status --admin-socket {path}", "/dev/null"])
            {
                RedirectStandardInput = true, RedirectStandardOutput = true, StandardOutputEncoding = Encoding.UTF8,
            };
            using var terminal = Process.Start(start)!;
            using var asked = await agent.AcceptAsync(deadline.Token);

            var seen = new StringBuilder();
            var buffer = new char[256];
            while (!seen.ToString().Contains(" …", StringComparison.Ordinal))
                seen.Append(buffer.AsSpan(0, await terminal.StandardOutput.ReadAsync(buffer, deadline.Token)));
            asked.Close();
            seen.Append(await terminal.StandardOutput.ReadToEndAsync(deadline.Token));
            await terminal.WaitForExitAsync(deadline.Token);

            Assert.Matches(@"\r\u001b\[K\d+ s(, [\d.]+ [MG]iB read)? …", seen.ToString());
            Assert.StartsWith("fabric: ", seen.ToString()[(seen.ToString().LastIndexOf(Clear, StringComparison.Ordinal) + Clear.Length)..],
                StringComparison.Ordinal);
            Assert.Equal(3, terminal.ExitCode);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }
}
