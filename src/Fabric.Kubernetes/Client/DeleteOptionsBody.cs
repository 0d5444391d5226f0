namespace Fabric.Kubernetes;

/// <summary>The body of a deletion (DeleteOptions, meta/v1).</summary>
internal sealed record DeleteOptionsBody(string ApiVersion, string Kind, DeletePreconditions? Preconditions);
