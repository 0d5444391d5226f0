namespace Fabric.WhatIf;

/// <summary>The admin routes of predictions. One uses POST, although it changes nothing.</summary>
/// <remarks>With <c>teamSince</c>, the creation time of <c>namespace</c>, a prediction shows only what that namespace's users may see.</remarks>
public static class WhatIfPaths
{
    /// <summary>Takes a <see cref="ProposedChange"/> as its body, and <c>since</c>. Returns a <see cref="WhatIfResult"/>.</summary>
    public const string WhatIf = "/v1/what-if";

    /// <summary>For other agents. Takes a <see cref="RequestQuery"/>, and returns <see cref="NodeRequests"/>.</summary>
    public const string Requests = "/v1/requests";
}
