using System.Net.Sockets;
using Fabric.Datapath.Drivers;
using Fabric.Linux;
using Fabric.Linux.Unix;
using Fabric.Messages.Cni;
using Microsoft.Win32.SafeHandles;

namespace Fabric.Agent.CniServer;

/// <summary>One connection of the CNI binary: its request, any requests to it to run delegated plugins, and the result (docs/reference/cni.md).</summary>
/// <remarks>Serves one caller at a time. A peer that stalls loses its connection, and does not delay other calls.</remarks>
public sealed class CniConnection(Socket peer, TimeProvider time) : ICniExecutor, IDisposable
{
    /// <summary>The binary sends its request at once.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The binary kills a plugin that runs longer than a minute.</summary>
    private static readonly TimeSpan ExecTimeout = TimeSpan.FromSeconds(70);

    private static readonly TimeSpan SendTimeout = TimeSpan.FromSeconds(5);

    /// <returns>Null if the peer closed the connection without a request, or uses another protocol version, which is reported to it.</returns>
    /// <exception cref="CniPeerException">The peer broke the protocol or stalled.</exception>
    public async Task<CniCall?> ReceiveCallAsync(CancellationToken cancellationToken)
    {
        SafeFileHandle? descriptor = null;
        try
        {
            using var deadline = new CancellationTokenSource(RequestTimeout, time);
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
            var header = new byte[CniProtocol.HeaderLength];
            var first = await UnixPeer.ReceiveAsync(peer, header, linked.Token);
            descriptor = first.Descriptor;
            if (first.Count == 0)
                return null;
            await FillAsync(header, first.Count, linked.Token);
            var fault = CniFrameHeader.Read(header, out var frame);
            if (fault == CniFrameFault.OtherVersion)
            {
                await SendBytesAsync(CniFrameHeader.VersionMismatch(), cancellationToken);
                return null;
            }
            if (fault != CniFrameFault.None || frame.Kind != CniFrameKind.Request)
                throw new CniPeerException($"the peer's first frame is not a request: {fault}, {frame.Kind}");
            var payload = new byte[frame.PayloadLength];
            await FillAsync(payload, 0, linked.Token);
            fault = CniRequestFrame.Decode(payload, out var request);
            if (request is null)
                throw new CniPeerException($"the peer's request can't be decoded: {fault}");
            return OpenCall(request, ref descriptor);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new CniPeerException($"the peer sent no complete request within {RequestTimeout.TotalSeconds:0} s");
        }
        finally
        {
            descriptor?.Dispose();
        }
    }

    public Task SendAsync(CniResultFrame reply, CancellationToken cancellationToken) =>
        SendBytesAsync(reply.Encode(), cancellationToken);

    public async Task<CniExecResultFrame> ExecuteAsync(CniExecFrame exec, CancellationToken cancellationToken)
    {
        await SendBytesAsync(exec.Encode(), cancellationToken);
        using var deadline = new CancellationTokenSource(ExecTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            var header = new byte[CniProtocol.HeaderLength];
            await FillAsync(header, 0, linked.Token);
            var fault = CniFrameHeader.Read(header, out var frame);
            if (fault != CniFrameFault.None || frame.Kind != CniFrameKind.ExecResult)
                throw new CniPeerException($"the peer's frame is not a plugin's result: {fault}, {frame.Kind}");
            var payload = new byte[frame.PayloadLength];
            await FillAsync(payload, 0, linked.Token);
            fault = CniExecResultFrame.Decode(payload, out var result);
            return result is not null && result.Id == exec.Id
                ? result
                : throw new CniPeerException($"the plugin's result can't be decoded: {fault}");
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new CniPeerException($"plugin {exec.Plugin} gave no result within {ExecTimeout.TotalSeconds:0} s");
        }
    }

    public void Dispose() => peer.Dispose();

    private static CniCall OpenCall(CniRequestFrame request, ref SafeFileHandle? descriptor)
    {
        if (request.NetNs != CniNetNs.Attached)
            return new CniCall(request, null, null);
        if (descriptor is null)
            throw new CniPeerException("the request came without the file descriptor of its network namespace");
        var handle = descriptor;
        descriptor = null;
        try
        {
            // From here on the runtime can unmount the namespace, even while the agent is using it.
            var sandbox = NetworkNamespace.FromDescriptor(handle, request.NetNsPath).LeaveMount();
            return new CniCall(request, new LinuxSandbox(sandbox, request.NetNsPath), null);
        }
        catch (SystemCallException e)
        {
            return new CniCall(request, null, $"CNI_NETNS '{request.NetNsPath}' can't be used: {e.Message}");
        }
    }

    private async Task FillAsync(Memory<byte> buffer, int filled, CancellationToken cancellationToken)
    {
        while (filled < buffer.Length)
        {
            int count;
            try
            {
                count = await peer.ReceiveAsync(buffer[filled..], SocketFlags.None, cancellationToken);
            }
            catch (SocketException e)
            {
                throw new CniPeerException($"the connection broke: {e.Message}", e);
            }
            if (count == 0)
                throw new CniPeerException("the connection was closed in the middle of a frame");
            filled += count;
        }
    }

    private async Task SendBytesAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(SendTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            while (bytes.Length > 0)
                bytes = bytes[await peer.SendAsync(bytes, SocketFlags.None, linked.Token)..];
        }
        catch (SocketException e)
        {
            throw new CniPeerException($"the connection broke: {e.Message}", e);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new CniPeerException($"the peer did not read its answer within {SendTimeout.TotalSeconds:0} s");
        }
    }
}

/// <summary>A request as received, with the network namespace that came with it.</summary>
/// <param name="sandboxFault">What is wrong with the namespace's descriptor, as a sentence; null if it is valid.</param>
public sealed class CniCall(CniRequestFrame frame, LinuxSandbox? sandbox, string? sandboxFault) : IDisposable
{
    private LinuxSandbox? _open = sandbox;

    public CniRequestFrame Frame { get; } = frame;

    public LinuxSandbox? Sandbox { get; } = sandbox;

    public string? SandboxFault { get; } = sandboxFault;

    /// <summary>Releases the namespace. A repeated call does nothing.</summary>
    public void Dispose() => Interlocked.Exchange(ref _open, null)?.Dispose();
}

/// <summary>Runs a delegated plugin on the host, where the runtime is. The CNI binary does that, and returns the result.</summary>
public interface ICniExecutor
{
    /// <exception cref="CniPeerException">The binary has disconnected.</exception>
    Task<CniExecResultFrame> ExecuteAsync(CniExecFrame exec, CancellationToken cancellationToken);
}

/// <summary>The CNI binary at the other end disconnected or violated the protocol.</summary>
public sealed class CniPeerException(string message, Exception? inner = null) : Exception(message, inner);
