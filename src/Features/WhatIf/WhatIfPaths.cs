namespace Fabric.WhatIf;

/// <summary>The admin routes of predictions. Two use POST, although they change nothing.</summary>
/// <remarks>With <c>teamSince</c>, the creation time of <c>namespace</c>, a prediction shows only what that namespace's users may see.</remarks>
public static class WhatIfPaths
{
    /// <summary>Takes a <see cref="ProposedChange"/> as its body, and <c>since</c>. Returns a <see cref="WhatIfResult"/>.</summary>
    public const string WhatIf = "/v1/what-if";

    /// <summary>
    /// Takes an object or a List as its body, <c>delete</c> once for each policy that would be deleted, and <c>namespace</c> for objects that specify none.
    /// Returns a <see cref="PolicyTestResult"/>.
    /// </summary>
    public const string TestPolicies = "/v1/policies/test";

    /// <summary>For other agents. Takes a <see cref="RequestQuery"/>, and returns <see cref="NodeRequests"/>.</summary>
    public const string Requests = "/v1/requests";
}
