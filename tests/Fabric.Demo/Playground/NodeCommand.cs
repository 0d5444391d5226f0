using System.Net.Sockets;

namespace Fabric.Demo.Playground;

/// <summary>The command <c>playground</c>, which does to nodes what kubectl can't.</summary>
/// <remarks>It sends a <see cref="NodeCommandServer"/> its words in a line. The answer is progress, <see cref="EndOfOutput"/> and the exit code.</remarks>
internal static class NodeCommand
{
    public const string Name = "playground", Option = "--node-command";

    public const char EndOfOutput = '\0';

    private const string Usage = """
        Changes the nodes of the playground.

          playground kill NODE   ends a node without warning, and deletes its disk
          playground add         joins a new node to the cluster

        Example:
          playground kill node3
        """;

    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(string socketPath, string[] words)
    {
        if (words is ["--help" or "-h"])
        {
            Console.WriteLine(Usage);
            return 0;
        }
        if (words is not (["kill", _] or ["add"]))
        {
            await Console.Error.WriteLineAsync(Usage);
            return 2;
        }

        try
        {
            using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(socketPath));
            await using var stream = new NetworkStream(socket);
            await using var request = new StreamWriter(stream) { AutoFlush = true };
            await request.WriteLineAsync(string.Join(' ', words));
            return RelayAnswer(new StreamReader(stream));
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            await Console.Error.WriteLineAsync($"The playground does not answer at {socketPath} ({e.Message}). Start it with make demo K8S=1 KEEP=1.");
            return 1;
        }
    }

    private static int RelayAnswer(StreamReader answer)
    {
        while (answer.Read() is var letter and > EndOfOutput)
            Console.Write((char)letter);
        return int.TryParse(answer.ReadToEnd(), out var exitCode) ? exitCode : throw new IOException("it has ended");
    }
}
