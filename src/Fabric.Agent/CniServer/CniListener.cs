using System.Net.Sockets;
using System.Text.Json;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Linux;
using Fabric.Linux.Unix;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Agent.CniServer;

/// <summary>Accepts the CNI binary's connections: from root only, and at most 256 calls at once. A slow peer does not delay others.</summary>
/// <param name="loop">Where <paramref name="handle"/> runs.</param>
/// <param name="handle">Answers one call; called on the loop.</param>
public sealed class CniListener(
    Socket listener, EventLoopInvoker loop, CniHandler handle, Func<CorrelationId> newCorrelation, TimeProvider time,
    ICniObserver observer)
{
    /// <summary>The limit for calls in flight. Any further call fails at once with CNI error 11 (try again later).</summary>
    public const int MaxInFlight = 256;

    /// <summary>Receives the outcomes of pods' calls; null if they are not needed.</summary>
    public IPodCallObserver? PodObserver { get; init; }

    /// <summary>The readers for other plugins' configurations.</summary>
    public IEnumerable<ConfigurationReader> Readers { get; init; } = [];

    private readonly SemaphoreSlim _slots = new(MaxInFlight, MaxInFlight);

    /// <summary>Accepts until cancelled; then the socket is closed, and calls in progress end with their connections.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            Socket peer;
            try
            {
                peer = await listener.AcceptAsync(cancellationToken);
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (SocketException e)
            {
                // Most likely no descriptor was free. The next attempt may find one.
                observer.ConnectionFailed($"a connection could not be accepted: {e.Message}");
                await Task.Delay(TimeSpan.FromMilliseconds(100), time, cancellationToken);
                continue;
            }
            _ = ServeAsync(peer, cancellationToken);
        }
    }

    private async Task ServeAsync(Socket peer, CancellationToken cancellationToken)
    {
        using var connection = new CniConnection(peer, time);
        var hasSlot = false;
        try
        {
            var credentials = UnixPeer.CredentialsOf(peer);
            if (credentials.UserId != 0)
            {
                observer.PeerRefused($"user {credentials.UserId} (process {credentials.ProcessId}) is not root");
                return;
            }
            var call = await connection.ReceiveCallAsync(cancellationToken);
            if (call is null)
                return;
            using (call)
            {
                hasSlot = _slots.Wait(0, CancellationToken.None);
                await AnswerAsync(connection, call, hasSlot, cancellationToken);
            }
        }
        catch (CniPeerException e)
        {
            observer.ConnectionFailed(e.Message);
        }
        catch (SystemCallException e)
        {
            observer.ConnectionFailed(e.Message);
        }
        catch (OperationCanceledException)
        {
            // The agent is stopping; the binary sees the connection close and answers "try again later".
        }
        catch (Exception e)
        {
            observer.Failed(CorrelationId.None, e);
        }
        finally
        {
            if (hasSlot)
                _slots.Release();
        }
    }

    private async Task AnswerAsync(CniConnection connection, CniCall call, bool hasSlot, CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        var correlation = newCorrelation();
        var parse = CniRequest.Parse(call.Frame, correlation, Readers);
        var request = (parse as CniParseResult.Parsed)?.Request;
        CniResultFrame reply;
        if (parse is CniParseResult.Failed failed)
            reply = CniReply.Failed(failed.Error, failed.CniVersion);
        else if (RefusalOf(call, request!, hasSlot) is { } refusal)
            reply = CniReply.Failed(refusal, request!.Configuration.CniVersion);
        else
            reply = await HandleAsync(connection, call, request!, cancellationToken);
        // The runtime deletes the namespace once it has the reply, so the agent must release the namespace first.
        call.Dispose();
        await connection.SendAsync(reply, cancellationToken);
        var (code, message) = CniErrorReader.Read(reply);
        var pod = request is null ? CniArgs.Parse(call.Frame.Args, out _)?.Pod : request.Args.Pod;
        observer.Answered(call.Frame.Command, request?.Attachment, pod, correlation, code, message, time.GetElapsedTime(started));
        ReportPodOutcome(call, pod, correlation, code, message);
    }

    private static CniError? RefusalOf(CniCall call, CniRequest request, bool hasSlot)
    {
        if (!hasSlot)
            return CniErrors.TryAgainLater($"{MaxInFlight} CNI calls are already in progress", request.Correlation);
        if (call.SandboxFault is { } fault && request.Command is (CniCommand.Add or CniCommand.Check))
            return CniErrors.InvalidEnvironment(fault, request.Correlation);
        return call.Sandbox is { Namespace.IsOwn: true } && request.Command != CniCommand.Del
            ? CniErrors.HostNamespace(request.NetNsPath, request.Correlation)
            : null;
    }

    private void ReportPodOutcome(CniCall call, PodRef? pod, CorrelationId correlation, int code, string message)
    {
        if (PodObserver is not null && pod is not null && call.Frame.Command is ("ADD" or "DEL"))
            PodObserver.Answered(new PodCall(call.Frame.Command == "ADD", pod, call.Frame.ContainerId, code, message, correlation));
    }

    private async Task<Messages.Cni.CniResultFrame> HandleAsync(
        CniConnection connection, CniCall call, CniRequest request, CancellationToken cancellationToken)
    {
        try
        {
            // A DEL with the host's own namespace continues without a namespace, so that the host's interfaces are not touched.
            var sandbox = call.Sandbox is { Namespace.IsOwn: true } ? null : call.Sandbox;
            return await loop(() => handle(request, sandbox, connection, cancellationToken));
        }
        catch (Exception e) when (e is not (CniPeerException or OperationCanceledException))
        {
            observer.Failed(request.Correlation, e);
            return CniReply.Failed(CniErrors.Unclassified(e.Message, request.Correlation), request.Configuration.CniVersion);
        }
    }
}

/// <summary>Answers one call on the event loop.</summary>
public delegate Task<CniResultFrame> CniHandler(
    CniRequest request, Sandbox? sandbox, ICniExecutor? executor, CancellationToken cancellationToken);

/// <summary>Runs a call on the event loop and completes off it.</summary>
public delegate Task<CniResultFrame> EventLoopInvoker(Func<Task<CniResultFrame>> call);

/// <summary>Receives the CNI call events that an operator should see. Any thread; must not block or throw.</summary>
public interface ICniObserver
{
    void Answered(string command, AttachmentId? attachment, PodRef? pod, CorrelationId correlation, int code, string message, TimeSpan elapsed);

    void PeerRefused(string reason);

    void ConnectionFailed(string reason);

    void Failed(CorrelationId correlation, Exception failure);
}

/// <summary>Receives the outcomes of pods' ADDs and DELs, each after its answer was sent. Any thread; must not block or throw.</summary>
public interface IPodCallObserver
{
    void Answered(PodCall call);
}

/// <summary>The outcome of a CNI ADD or DEL for a pod.</summary>
/// <param name="Container">As passed by the runtime, not validated.</param>
/// <param name="Code">The CNI error code; 0 for success.</param>
public sealed record PodCall(bool IsAdd, PodRef Pod, string Container, int Code, string Message, CorrelationId Correlation);

/// <summary>Reads code and message back from a reply, for log and metrics.</summary>
internal static class CniErrorReader
{
    public static (int Code, string Message) Read(CniResultFrame reply)
    {
        if (reply.ExitCode == 0)
            return (0, "");
        using var document = JsonDocument.Parse(reply.Stdout);
        return (document.RootElement.GetProperty("code").GetInt32(), document.RootElement.GetProperty("msg").GetString() ?? "");
    }
}
