using System.Threading.Channels;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>Something that a node has sent. Its last report has a message with <see cref="AgentMessage.Ended"/>.</summary>
internal readonly record struct NodeReport(NodeCapture From, AgentMessage? Message, List<CapturedPacket>? Packets = null);

/// <summary>The command's connection to one node during a capture.</summary>
internal sealed class NodeCapture(NodeName node, IClusterAccess access, TimeProvider time)
{
    /// <summary>kubectl gives up on a dead node after 30 s.</summary>
    private static readonly TimeSpan s_connectTimeout = TimeSpan.FromSeconds(40);

    private readonly Channel<ClientMessage> _outbox = Channel.CreateUnbounded<ClientMessage>();

    public NodeName Node => node;

    /// <summary>Queues a message; it never waits.</summary>
    public void Send(ClientMessage message) => _outbox.Writer.TryWrite(message);

    /// <summary>Runs until the node has ended the capture, or has failed.</summary>
    public async Task RunAsync(ChannelWriter<NodeReport> reports, CancellationToken cancellationToken)
    {
        AgentMessage last;
        try
        {
            last = await ReceiveAsync(reports, cancellationToken);
        }
        catch (CommandException e)
        {
            last = new AgentMessage(Ended: CaptureEndReason.Failed, Error: e.IsNotFound ? "its agent is of a release that can't capture packets" : e.Lines[0]);
        }
        catch (IOException)
        {
            last = new AgentMessage(Ended: CaptureEndReason.Disconnected, Error: "the connection to its agent was lost");
        }
        await reports.WriteAsync(new NodeReport(this, last), cancellationToken);
    }

    private async Task<AgentMessage> ReceiveAsync(ChannelWriter<NodeReport> reports, CancellationToken cancellationToken)
    {
        using var agent = new AgentClient(await access.ConnectAsync(node, cancellationToken));
        await using var stream = await agent.UpgradeAsync(CaptureChannel.Path, CaptureChannel.Protocol, s_connectTimeout, cancellationToken);
        var channel = new CaptureChannel(stream);
        using var connected = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var heartbeat = time.CreateTimer(_ => Send(new ClientMessage()), null, CaptureLimits.HeartbeatInterval, CaptureLimits.HeartbeatInterval);
        var sending = SendAllAsync(channel, connected.Token);
        try
        {
            while (true)
            {
                var (message, packets) = await channel.ReadAsync(CaptureMessageJson.Default.AgentMessage, cancellationToken);
                if (message?.Ended is not null)
                    return message;
                await reports.WriteAsync(new NodeReport(this, message, packets is null ? null : PacketBatch.Read(packets)), cancellationToken);
            }
        }
        finally
        {
            await connected.CancelAsync();
            await sending;
        }
    }

    private async Task SendAllAsync(CaptureChannel channel, CancellationToken cancellationToken)
    {
        try
        {
            await foreach (var message in _outbox.Reader.ReadAllAsync(cancellationToken))
                await channel.WriteAsync(message, CaptureMessageJson.Default.ClientMessage, cancellationToken);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The reading side reports a lost connection.
        }
    }
}
