using Fabric.Kubernetes;

namespace Fabric.Archive;

/// <summary>A SubjectAccessReview or, without a user, a SelfSubjectAccessReview (authorization.k8s.io/v1).</summary>
public sealed record AccessReviewObject(ObjectMeta Metadata, AccessReviewSpec Spec, AccessReviewStatus? Status = null) : IApiObject
{
    public const string SelfPath = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";

    public static ResourceKind<AccessReviewObject> Resource { get; } =
        new("authorization.k8s.io", "v1", "SubjectAccessReview", "subjectaccessreviews", IsNamespaced: false, HistoryApiJson.Default.AccessReviewObject);
}

public sealed record AccessReviewSpec(
    ResourceAccess? ResourceAttributes, string? User = null, string? Uid = null, string[]? Groups = null, SortedDictionary<string, string[]>? Extra = null);

/// <param name="Name">Null for all objects.</param>
/// <param name="Namespace">Null for a cluster-scoped resource.</param>
public sealed record ResourceAccess(string Verb, string Group, string Resource, string Subresource, string? Name = null, string? Namespace = null);

public sealed record AccessReviewStatus(bool Allowed);
