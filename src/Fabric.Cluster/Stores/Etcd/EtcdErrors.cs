using Grpc.Core;

namespace Fabric.Cluster;

/// <summary>The scope of an etcd error, which determines how to retry.</summary>
internal enum EtcdFault
{
    /// <summary>This member or the connection to it failed. Another member may succeed.</summary>
    Member,

    /// <summary>The token is unknown or expired, or etcd's users have changed. A new login may succeed.</summary>
    Token,

    /// <summary>The error concerns the request, the user or the whole cluster, so every member would return it.</summary>
    Refusal,
}

/// <summary>Classifies etcd's errors, and adds hints for operators (etcd's api/v3rpc/rpctypes/error.go).</summary>
/// <remarks>Errors are matched by text, because some status codes differ between versions, and a cancelled watch has only a text.</remarks>
internal static class EtcdErrors
{
    private const string PermissionDenied = "permission denied";

    private static readonly (string Pattern, EtcdFault Fault, string? Hint)[] KnownErrors =
    [
        ("user name is empty", EtcdFault.Token, "it needs a user: add user=NAME&password-file=PATH to --cluster-store"),
        ("invalid auth token", EtcdFault.Token, null),
        ("revision of auth store is old", EtcdFault.Token, null),
        // The same, from etcd before 3.4.20 and 3.5.2.
        ("revision in header is old", EtcdFault.Token, null),
        ("invalid user ID or password", EtcdFault.Refusal, "user or password of --cluster-store is wrong"),
        (PermissionDenied, EtcdFault.Refusal, "the user of --cluster-store needs a role with readwrite on the whole prefix"),
        ("database space exceeded", EtcdFault.Refusal, "compact and defragment it, then disarm the alarm (etcdctl alarm disarm)"),
        ("corrupt cluster", EtcdFault.Refusal, "its members have different data (etcdctl alarm list): replace the corrupt member"),
        ("request is too large", EtcdFault.Refusal, "raise its --max-request-bytes to the default of 1.5 MiB at least"),
        ("received message larger than max", EtcdFault.Refusal, "raise its --max-request-bytes to the default of 1.5 MiB at least"),
        ("too many requests", EtcdFault.Member, "this member is far behind the others: is its disk slow?"),
        ("not supported for learner", EtcdFault.Member, "this member is a learner: remove it from --cluster-store until it is promoted"),
        ("not capable", EtcdFault.Member, "this member is still starting"),
        ("no leader", EtcdFault.Member, "this member has no quorum: check the other members and the network"),
        ("proposal dropped", EtcdFault.Member, "this member has no leader to forward the request to"),
    ];

    /// <summary>Grpc.Net.Client's message for a non-gRPC response. It may come from a proxy that did forward the request.</summary>
    private static readonly (string Pattern, string Hint) NonGrpcResponse =
        ("Bad gRPC response", "is it etcd 3.4 or later, and not behind an HTTP/1.1-only proxy?");

    /// <summary>Translates a member's gRPC error status.</summary>
    public static EtcdException FromStatus(EtcdEndpoint member, Status status)
    {
        if (status.Detail.Contains(NonGrpcResponse.Pattern, StringComparison.Ordinal))
            return new EtcdException(member, $"{status.Detail}; {NonGrpcResponse.Hint}", EtcdFault.Member, isKnownNotApplied: false);
        // All known errors are returned before the Raft proposal, or instead of applying it.
        return Find(status.Detail) is { } known
            ? new EtcdException(member, known.Text, known.Fault, isKnownNotApplied: true)
            : new EtcdException(member, status.Detail, FaultOf(status.StatusCode), IsRefused(status.StatusCode));
    }

    /// <summary>Translates the reason for which a member cancelled a watch.</summary>
    public static EtcdException FromWatchCancel(EtcdEndpoint member, string reason)
    {
        var (text, fault) = Find(reason) ?? (reason, EtcdFault.Member);
        // Before 3.4.22 and 3.5.6, etcd also cancels a watch with "permission denied" if its token is stale.
        return new EtcdException(member, text, reason.Contains(PermissionDenied, StringComparison.Ordinal) ? EtcdFault.Token : fault, isKnownNotApplied: true);
    }

    private static (string Text, EtcdFault Fault)? Find(string text)
    {
        foreach (var (pattern, fault, hint) in KnownErrors)
        {
            if (text.Contains(pattern, StringComparison.Ordinal))
                return (hint is null ? text : $"{text}; {hint}", fault);
        }
        return null;
    }

    private static EtcdFault FaultOf(StatusCode code) => code switch
    {
        StatusCode.Unauthenticated => EtcdFault.Token,
        // The endpoint is not etcd, or runs an older version than the other members.
        StatusCode.Unimplemented => EtcdFault.Member,
        _ => IsRefused(code) ? EtcdFault.Refusal : EtcdFault.Member,
    };

    /// <summary>Whether the code alone says that the request was not carried out. "Unavailable" and "Unknown" do not.</summary>
    private static bool IsRefused(StatusCode code) => code is not (StatusCode.OK or StatusCode.Cancelled or StatusCode.Unknown
        or StatusCode.DeadlineExceeded or StatusCode.Internal or StatusCode.Unavailable);
}
