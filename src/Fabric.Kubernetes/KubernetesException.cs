namespace Fabric.Kubernetes;

/// <summary>One request to the Kubernetes API failed. The message names the request, and what to do if that is known.</summary>
/// <param name="request">The verb and the resource, as in <c>GET nodes/a</c>.</param>
/// <param name="isSurelyUndone">The request has not been carried out and never will be.</param>
/// <param name="retryAfter">How long the server asks to wait before the next attempt.</param>
public sealed class KubernetesException(
    string request, ApiFault fault, string message, bool isSurelyUndone, TimeSpan? retryAfter = null, Exception? inner = null)
    : Exception($"{request}: {message}", inner)
{
    public string Request { get; } = request;

    /// <summary>The message without the request, so that it is the same for all requests that one fault stops.</summary>
    public string Reason { get; } = message;

    public ApiFault Fault { get; } = fault;

    public bool IsSurelyUndone { get; } = isSurelyUndone;

    public TimeSpan? RetryAfter { get; } = retryAfter;

    /// <summary>Whether the client did not send the request, because it is backing off. The caller then needs no backoff of its own.</summary>
    public bool IsHeldBack { get; init; }

    /// <summary>Whether the same request may succeed later without anybody's help.</summary>
    public bool IsTransient => Fault is ApiFault.Unreachable or ApiFault.Timeout or ApiFault.TooManyRequests or ApiFault.Unavailable
        or ApiFault.Internal;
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

    /// <summary>403: RBAC or admission declines.</summary>
    Forbidden,

    /// <summary>404: no such object, or no such kind: its CRD is not installed.</summary>
    NotFound,

    /// <summary>409 of a creation: there is an object of that name. Only the reason says so, never the code alone.</summary>
    AlreadyExists,

    /// <summary>
    /// 409 of a change: the object does not have the version, uid or field owner that the request names. Also 409 of any write, even a creation, that
    /// a quota or a webhook did not let through. Reading the object tells which.
    /// </summary>
    Conflict,

    /// <summary>410: a watch's or a page's version is too old. List again.</summary>
    Expired,

    /// <summary>422: the object breaks its kind's rules.</summary>
    Invalid,

    /// <summary>413: larger than the server takes.</summary>
    TooLarge,

    /// <summary>400, 405, 406, 415 and other codes for a request that is itself wrong.</summary>
    BadRequest,
}
