using System.Net.Sockets;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Asks machines by ICMP echo, all of a family through one socket.</summary>
/// <remarks>Any thread.</remarks>
public sealed class IcmpProbe : IMachineProbe, IDisposable
{
    /// <summary>One packet may be lost.</summary>
    private const int Attempts = 3;

    private readonly TimeProvider _time;
    private readonly Action<string> _failed;
    private readonly EchoSocket? _v4;
    private readonly EchoSocket? _v6;
    private int _hasReported;

    /// <summary>Asks from the namespace of the calling thread.</summary>
    /// <param name="failed">Told once if this machine may not ask.</param>
    public IcmpProbe(TimeProvider time, Action<string> failed)
    {
        (_time, _failed) = (time, failed);
        (_v4, _v6) = (TryOpen(isV6: false), TryOpen(isV6: true));
    }

    public async Task<MachineAnswer> AskAsync(IpAddress machine, TimeSpan within, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(within, TimeSpan.Zero);
        if ((machine.IsV6 ? _v6 : _v4) is not { } socket)
            return MachineAnswer.Unknown;
        using var question = socket.Ask(machine);
        var wasSent = false;
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            wasSent |= TrySend(question);
            using var answered = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var pause = Task.Delay(within / Attempts, _time, answered.Token);
            var first = await Task.WhenAny(question.Answered, pause);
            await answered.CancelAsync();
            cancellationToken.ThrowIfCancellationRequested();
            if (first != pause)
                return question.Answered.Result ? MachineAnswer.Alive : MachineAnswer.Unknown;
        }
        return wasSent ? MachineAnswer.Silent : MachineAnswer.Unknown;
    }

    private bool TrySend(EchoSocket.Question question)
    {
        try
        {
            question.Send();
            return true;
        }
        catch (SocketException e)
        {
            // Without a route there is nothing to repair here; a firewall of this machine that keeps the packet in is.
            if (e.SocketErrorCode == SocketError.AccessDenied)
                Report($"this machine's firewall lets no ICMP echo request out: {e.Message}");
            // The kernel has asked for the neighbour before, and got no answer.
            return e.SocketErrorCode == SocketError.HostUnreachable;
        }
    }

    private EchoSocket? TryOpen(bool isV6)
    {
        try
        {
            return new EchoSocket(isV6);
        }
        catch (SocketException e)
        {
            // A kernel without IPv6 has no neighbours to ask by it.
            if (e.SocketErrorCode != SocketError.AddressFamilyNotSupported)
                Report($"the agent may not send ICMP echo requests, and needs the capability NET_RAW: {e.Message}");
            return null;
        }
    }

    private void Report(string fault)
    {
        if (Interlocked.Exchange(ref _hasReported, 1) == 0)
            _failed($"other nodes can't be probed: {fault}");
    }

    public void Dispose()
    {
        _v4?.Dispose();
        _v6?.Dispose();
    }
}
