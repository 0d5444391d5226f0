using Fabric.Actors;

namespace Fabric.Kubernetes;

/// <summary>One request to the Kubernetes API failed. The message names the request, and what to do if that is known.</summary>
/// <param name="request">The verb and the resource, as in <c>GET nodes/a</c>.</param>
/// <param name="hadNoEffect">The request has not been carried out and never will be.</param>
/// <param name="retryAfter">How long the server asks to wait before the next attempt.</param>
public sealed class KubernetesException(
    string request, ApiFault fault, string message, bool hadNoEffect, TimeSpan? retryAfter = null, Exception? inner = null)
    : Exception($"{request}: {message}", inner)
{
    public string Request { get; } = request;

    /// <summary>The message without the request, so that it is the same for all requests that fail for the same cause.</summary>
    public string Reason { get; } = message;

    public ApiFault Fault { get; } = fault;

    public bool HadNoEffect { get; } = hadNoEffect;

    public TimeSpan? RetryAfter { get; } = retryAfter;

    /// <summary>Whether the client did not send the request, because it is backing off. The caller then needs no backoff of its own.</summary>
    public bool IsSuppressed { get; init; }

    /// <summary>Whether a retry may succeed without operator action.</summary>
    public bool IsTransient => Fault is ApiFault.Unreachable or ApiFault.Timeout or ApiFault.TooManyRequests or ApiFault.Unavailable
        or ApiFault.Internal;

    /// <summary>Whether other requests would fail too. A broken webhook causes errors and timeouts only for the objects that it checks.</summary>
    public bool IsOutage => IsSuppressed || Fault is ApiFault.Unreachable or ApiFault.TooManyRequests or ApiFault.Unavailable;

    /// <summary>The result for a work queue. In an outage the whole queue backs off.</summary>
    public WorkResult ToWorkResult() => WorkResult.Failed(new WorkFailure(Message) { Cause = Reason, RetryAfter = RetryAfter, AffectsAllItems = IsOutage });
}

/// <summary>
/// Why a request failed: <c>reason</c> of the API's Status (Kubernetes API conventions, "Response Status Kind"), or that
/// there was no answer.
/// </summary>
public enum ApiFault
{
    /// <summary>No answer, or a broken one.</summary>
    Unreachable,

    /// <summary>Timeout, ServerTimeout (504), or the client's own deadline.</summary>
    Timeout,

    /// <summary>429, also from priority and fairness or an eviction.</summary>
    TooManyRequests,

    /// <summary>ServiceUnavailable (503): the server starts, stops, or has no storage.</summary>
    Unavailable,

    /// <summary>InternalError (500).</summary>
    Internal,

    /// <summary>401: no valid credentials.</summary>
    Unauthorized,

    /// <summary>403: denied by RBAC or admission control.</summary>
    Forbidden,

    /// <summary>404: no such object, or no such kind: its CRD is not installed.</summary>
    NotFound,

    /// <summary>404 for a kind that is installed, but served only in versions that Fabric can't read.</summary>
    UnsupportedVersion,

    /// <summary>409 on create: an object with that name exists. Only the Status reason identifies this case, not the HTTP code.</summary>
    AlreadyExists,

    /// <summary>
    /// 409 on update: the version, uid or field manager does not match. A quota or a webhook can also fail any write with 409, even a create. Read the
    /// object to distinguish the cases.
    /// </summary>
    Conflict,

    /// <summary>410: a watch's or a page's version is too old. List again.</summary>
    Expired,

    /// <summary>422: the object failed validation.</summary>
    Invalid,

    /// <summary>413: the request exceeds the server's size limit.</summary>
    TooLarge,

    /// <summary>400, 405, 406, 415 and other codes for a request that is itself wrong.</summary>
    BadRequest,
}
