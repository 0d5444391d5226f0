namespace Fabric.Diagnosis.Agent;

/// <summary>Follows the first segments of one of the client's connections, and keeps only their classes. Not thread-safe.</summary>
internal sealed class WatchedConnection
{
    private const byte Fin = 1, Syn = 2, Reset = 4;

    /// <summary>A database's error comes after the negotiation of TLS and the login.</summary>
    private const int MaxReplies = 5;

    private byte? _serverTtl;
    private int _replies;
    private bool _hasServerDataAfterTls;

    public ObservedConnection Result { get; private set; } = new(Payload.None, Payload.None);

    public bool HasEnded { get; private set; }

    /// <summary>Whether it got far enough to say something.</summary>
    public bool IsTelling => _serverTtl is not null && (Result.Reply.Class != PayloadClass.None || HasEnded && Result.Request.Class != PayloadClass.None);

    public static bool Opens(IpPacket segment) => segment.Payload.Span is { Length: >= 20 } tcp && (tcp[13] & 0x12) == Syn;

    public void Add(IpPacket segment, bool isFromClient)
    {
        if (segment.Payload.Span is not { Length: >= 20 } tcp)
            return;
        var (flags, data) = (tcp[13], segment.Payload[Math.Min(tcp.Length, (tcp[12] >> 4) * 4)..]);
        if (!isFromClient && (flags & Syn) != 0)
            _serverTtl = segment.Ttl;
        if (!data.IsEmpty)
            Result = isFromClient ? WithRequest(data.Span) : WithReply(data.Span);
        // A reset after one end has closed is only the other end's cleanup.
        if ((flags & Reset) != 0 && !HasEnded)
            Result = Result with { ResetBy = isFromClient ? ResetSender.Client : segment.Ttl == _serverTtl ? ResetSender.Server : ResetSender.OtherHop };
        HasEnded |= (flags & (Fin | Reset)) != 0;
    }

    private ObservedConnection WithRequest(ReadOnlySpan<byte> data)
    {
        // PostgreSQL and others begin TLS after a first exchange.
        if (Result.Request.Class is PayloadClass.None or PayloadClass.Other && PayloadClassifier.OfRequest(data) is var request
            && (Result.Request.Class == PayloadClass.None || request.Class == PayloadClass.Tls))
            return Result with { Request = request, Reply = Result.Request.Class == PayloadClass.None ? Result.Reply : Payload.None };
        if (Result is not { Reply.Class: PayloadClass.Tls, HasFinishedTls: false, ClientAlert: null })
            return Result;
        return Result with { ClientAlert = PayloadClassifier.AlertIn(data), HasFinishedTls = PayloadClassifier.FinishesTls(data) };
    }

    private ObservedConnection WithReply(ReadOnlySpan<byte> data)
    {
        if (Result.HasFinishedTls)
        {
            // In TLS 1.3, a server rejects the client's certificate only after the client has finished.
            var alert = _hasServerDataAfterTls ? null : PayloadClassifier.AlertIn(data);
            _hasServerDataAfterTls = true;
            return Result with { Reply = alert ?? Result.Reply };
        }
        var isOpen = Result.Reply.Class == PayloadClass.None || Result.Reply.Class == PayloadClass.Other && ++_replies < MaxReplies;
        return isOpen ? Result with { Reply = PayloadClassifier.OfReply(data) } : Result;
    }
}
