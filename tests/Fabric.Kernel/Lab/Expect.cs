using System.Net.Sockets;

namespace Fabric.Kernel;

/// <summary>Awaits what the network is to do. A failure names what was observed last.</summary>
internal static class Expect
{
    public static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    /// <summary>After this, a packet counts as lost.</summary>
    public static readonly TimeSpan PacketTimeout = TimeSpan.FromSeconds(2);

    private static readonly Protocol[] s_all = Enum.GetValues<Protocol>();

    public static async Task EventuallyAsync<T>(string what, Func<Task<T>> observe, Func<T, bool> holds)
    {
        T? last = default;
        try
        {
            await LabWait.UntilAsync(async () => holds(last = await observe()), what, Deadline);
        }
        catch (LabException e)
        {
            throw new EndToEndException($"{e.Message}; last observed: {last}", e);
        }
    }

    public static Task EventuallyAsync(string what, Func<string> observe, Func<string, bool> holds) =>
        EventuallyAsync(what, () => Task.FromResult(observe()), holds);

    /// <param name="answer">A server's name, or its name and the client's address that it is to see.</param>
    /// <param name="protocols">None: all.</param>
    public static Task AnswerAsync(string answer, LabNamespace from, string address, int port, params Protocol[] protocols) =>
        Task.WhenAll((protocols.Length == 0 ? s_all : protocols).Select(protocol => EventuallyAsync(
            $"{protocol} from {from.Name} to {address} port {port} gets '{answer}'",
            () => Sockets.AskAsync(from, protocol, address, port, PacketTimeout),
            got => got == answer || got.StartsWith(answer + " ", StringComparison.Ordinal))));

    public static Task DropAsync(LabNamespace from, string address, int port, params Protocol[] protocols) =>
        AnswerAsync(nameof(SocketError.TimedOut), from, address, port, protocols);

    public static Task RefusalAsync(LabNamespace from, string address, int port, params Protocol[] protocols) =>
        AnswerAsync(nameof(SocketError.ConnectionRefused), from, address, port, protocols);

    /// <summary>A message of that size reaches the server, and comes back.</summary>
    public static Task EchoAsync(Connection connection, int bytes) =>
        EventuallyAsync($"{bytes} bytes pass both ways: {connection}", () => connection.EchoAsync(bytes), fault => fault is null);
}
