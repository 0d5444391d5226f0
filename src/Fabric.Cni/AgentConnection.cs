using System.Text;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Cni;

/// <summary>A connection to the agent's Unix socket that sends and receives frames with deadlines.</summary>
internal sealed unsafe class AgentConnection : IDisposable
{
    /// <summary>sun_path holds 108 bytes with its NUL (unix(7)).</summary>
    public const int MaxPathBytes = 107;

    private readonly int _socket;
    private byte[] _payload = [];

    private AgentConnection(string path, int socket)
    {
        Path = path;
        _socket = socket;
    }

    public string Path { get; }

    /// <summary>The header of the frame received last.</summary>
    public CniFrameHeader Header { get; private set; }

    /// <summary>The payload of the frame received last.</summary>
    public ReadOnlySpan<byte> Payload => _payload;

    /// <summary>
    /// Connects, and retries any failed connect until the deadline, because the agent may be starting (missing socket, connection refused, full backlog).
    /// The delay grows from 1 ms to 100 ms, because a restarting agent is back within tens of milliseconds.
    /// </summary>
    /// <param name="errno">The last attempt's error, if the result is null.</param>
    public static AgentConnection? Open(string path, Deadline deadline, out int errno)
    {
        var address = new byte[2 + MaxPathBytes + 1];
        address[0] = Libc.Unix;
        var length = Encoding.UTF8.GetBytes(path, address.AsSpan(2));
        var backoff = new Backoff(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(100));
        while (true)
        {
            var socket = Libc.Socket(Libc.Unix, Libc.Stream | Libc.CloseOnExec | Libc.NonBlocking, 0);
            if (socket < 0)
            {
                errno = Libc.Errno;
                return null;
            }
            int result;
            fixed (byte* start = address)
                result = Libc.Connect(socket, start, (uint)(2 + length + 1));
            errno = result == 0 ? 0 : Libc.Errno;
            if (result == 0)
                return new AgentConnection(path, socket);
            _ = Libc.Close(socket);
            if (deadline.HasExpired)
                return null;
            Descriptors.Sleep(Math.Min((int)backoff.Next().TotalMilliseconds, Math.Max(1, deadline.RemainingMs)));
        }
    }

    /// <summary>Sends a complete frame. Unless it is -1, <paramref name="descriptor"/> is passed with the first byte (SCM_RIGHTS).</summary>
    public AgentOutcome Send(ReadOnlySpan<byte> frame, int descriptor, Deadline deadline)
    {
        while (frame.Length > 0)
        {
            var count = SendSome(frame, descriptor);
            if (count > 0)
            {
                frame = frame[(int)count..];
                descriptor = -1;
                continue;
            }
            if (Libc.Errno == Libc.EINTR)
                continue;
            if (Libc.Errno != Libc.EAGAIN)
                return AgentOutcome.Closed;
            if (!Descriptors.WaitUntilReady(_socket, Libc.PollOut, deadline))
                return AgentOutcome.TimedOut;
        }
        return AgentOutcome.Done;
    }

    /// <summary>Receives one frame into <see cref="Header"/> and <see cref="Payload"/>.</summary>
    public AgentOutcome Receive(Deadline deadline)
    {
        var head = new byte[CniProtocol.HeaderLength];
        var outcome = ReadExactly(head, deadline);
        if (outcome != AgentOutcome.Done)
            return outcome;
        var fault = CniFrameHeader.Read(head, out var header);
        Header = header;
        if (fault == CniFrameFault.OtherVersion)
            return AgentOutcome.VersionMismatch;
        if (fault != CniFrameFault.None)
            return AgentOutcome.InvalidFrame;
        _payload = new byte[header.PayloadLength];
        return ReadExactly(_payload, deadline);
    }

    public void Dispose() => _ = Libc.Close(_socket);

    private AgentOutcome ReadExactly(Span<byte> bytes, Deadline deadline)
    {
        while (bytes.Length > 0)
        {
            nint count;
            fixed (byte* start = bytes)
                count = Libc.Read(_socket, start, (nuint)bytes.Length);
            if (count > 0)
            {
                bytes = bytes[(int)count..];
                continue;
            }
            if (count == 0)
                return AgentOutcome.Closed;
            if (Libc.Errno == Libc.EINTR)
                continue;
            if (Libc.Errno != Libc.EAGAIN)
                return AgentOutcome.Closed;
            if (!Descriptors.WaitUntilReady(_socket, Libc.PollIn, deadline))
                return AgentOutcome.TimedOut;
        }
        return AgentOutcome.Done;
    }

    private nint SendSome(ReadOnlySpan<byte> frame, int descriptor)
    {
        var control = new Libc.DescriptorControl
        {
            Length = 20, // CMSG_LEN(sizeof(int))
            Level = Libc.SolSocket,
            Type = Libc.ScmRights,
            Descriptor = descriptor,
        };
        fixed (byte* start = frame)
        {
            var vector = new Libc.IoVector { Base = start, Length = (nuint)frame.Length };
            var message = new Libc.MessageHeader { Vectors = &vector, VectorCount = 1 };
            if (descriptor >= 0)
            {
                message.Control = &control;
                message.ControlLength = (nuint)sizeof(Libc.DescriptorControl);
            }
            return Libc.SendMessage(_socket, &message, Libc.NoSignal);
        }
    }
}
