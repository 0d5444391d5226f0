using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.Demo.Playground;

/// <summary>Carries out the requests of <see cref="NodeCommand"/>, one at a time.</summary>
internal sealed class NodeCommandServer : IDisposable
{
    private readonly Socket _listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly PlaygroundCluster _cluster;

    /// <summary>Makes the socket's file. It refuses connections until <see cref="ServeAsync"/>, so that its mode can be set first.</summary>
    public NodeCommandServer(string socketPath, PlaygroundCluster cluster)
    {
        _cluster = cluster;
        _listener.Bind(new UnixDomainSocketEndPoint(socketPath));
    }

    /// <summary>Does not return.</summary>
    public async Task ServeAsync()
    {
        _listener.Listen();
        while (true)
        {
            await using var stream = new NetworkStream(await _listener.AcceptAsync(), ownsSocket: true);
            try
            {
                await AnswerAsync(stream);
            }
            catch (IOException e)
            {
                // The user has pressed Ctrl-C.
                await Console.Error.WriteLineAsync($"answering a request: {e.Message}");
            }
        }
    }

    public void Dispose() => _listener.Dispose();

    private async Task AnswerAsync(NetworkStream stream)
    {
        var request = await new StreamReader(stream).ReadLineAsync() ?? "";
        await using var output = new StreamWriter(stream) { AutoFlush = true };
        var report = new Report(output);
        try
        {
            await (request.Split(' ', 2) is ["kill", var node] ? KillAsync(node, report)
                : request == "add" ? AddAsync(report)
                : throw new DemoException("The request is unknown: see playground --help."));
        }
        catch (Exception e) when (e is LabException or DemoException or IOException)
        {
            report.Failed(e.Message);
        }
        await output.WriteAsync($"{NodeCommand.EndOfOutput}{(report.Broken == 0 ? 0 : 1)}");
    }

    private async Task KillAsync(string node, Report report)
    {
        var killable = _cluster.Nodes.Where(name => name != PlaygroundCluster.SystemNode).ToList();
        var remedy = killable.Count > 0 ? $"Choose {string.Join(" or ", killable)}." : "Add a node with playground add.";
        if (node == PlaygroundCluster.SystemNode)
            throw new DemoException($"{node} can't be killed, because it has the cluster's DNS and the history server's volume. {remedy}");
        if (!killable.Contains(node))
            throw new DemoException($"No node '{node}' is running. {remedy}");
        await report.DoAsync($"killing {node}", () => Task.Run(() => _cluster.Kill(node)));
        report.Line($"{node} and its disk are gone. Kubernetes keeps its Node object until: kubectl delete node {node}");
    }

    private async Task AddAsync(Report report)
    {
        var added = await report.DoAsync("starting a node", () => _cluster.AddNodesAsync(1));
        await report.DoAsync($"waiting until {added[0]} is ready", () => Task.Run(() => _cluster.WaitUntilReady(added)));
    }
}
